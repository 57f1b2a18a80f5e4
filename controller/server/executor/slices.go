package executor

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// prepareSlices divides the hosts that the plays of a request name, or that its plan has.
func (e *Executor) prepareSlices(ctx context.Context, q *model.Request) ([]model.Stage, error) {
	hosts, err := e.listHosts(ctx, probeOf(q), false)
	if err != nil {
		return nil, err
	}
	if q.Options.Plan != nil {
		report, err := e.PlanOf(ctx, q)
		if err != nil {
			return nil, err
		}
		hosts = report.Hosts
	}
	if obeysHolds(q.Options) {
		held, err := e.DB.HeldHosts(ctx, q.Project, q.Job)
		if hosts = without(hosts, held); err != nil {
			return nil, err
		}
	}
	if len(hosts) == 0 {
		return nil, userError("The plays match no host that is not held.")
	}
	return sliceStages(hosts, q.Definition.Slices), nil
}

// sliceStages deals hosts, in the order of their names, to at most n slices. hosts are those that
// the plays name within the limit, without the held ones.
func sliceStages(hosts []string, n int) []model.Stage {
	hosts = slices.Compact(slices.SortedFunc(slices.Values(hosts), runindex.CompareNames))
	stages := make([]model.Stage, min(n, len(hosts)))
	for i := range stages {
		stages[i] = model.Stage{Kind: model.StageSlice, Name: fmt.Sprintf("Slice %d of %d", i+1, len(stages)), State: model.StageNotStarted}
		for at := i; at < len(hosts); at += len(stages) {
			stages[i].Hosts = append(stages[i].Hosts, hosts[at])
		}
	}
	return stages
}

package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
)

// A drained host is out of service, although its files may be in sync. No check can see that, so
// the host is Failed until a run undrains it.

const drainedFinding = "The host is still drained. Resume or undo its rollout if that has halted, or else run the job"

// saveDrained stores which hosts a run has drained and undrained.
func (x *indexer) saveDrained(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || x.run.Check || x.run.State == record.StateRunning || x.report.Variant.OtherHosts() {
		return nil
	}

	drained := record.DrainStates(x.report.Health)
	for _, host := range slices.Sorted(maps.Keys(drained)) {
		if err := x.tx.SetDrained(ctx, project, job, host, x.run.ID, drained[host]); err != nil {
			return err
		}
	}
	return nil
}

// failDrainedHosts gives the status Failed to the drained hosts that a run would give a better one.
func (x *indexer) failDrainedHosts(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || x.results == nil {
		return nil
	}
	drained, err := x.tx.DrainedHosts(ctx, project, job)
	if len(drained) == 0 || err != nil {
		return err
	}
	q, err := x.tx.Request(ctx, x.run.Request)
	if err != nil {
		return err
	}

	// Nothing could undrain the hosts of a job that has lost the key.
	hasLostKey := q != nil && q.Definition != nil && q.Definition.Drain == "" && !q.Options.Repeats() && q.Options.Rollback == nil
	var hosts []string
	for _, r := range x.recaps {
		since, result := drained[r.Host], x.results[r.Host]
		switch {
		case since == "" || since > x.run.ID:
		case hasLostKey:
			if err := x.tx.SetDrained(ctx, project, job, r.Host, x.run.ID, false); err != nil {
				return err
			}
		case result == nil || result.Status != model.HostUnreachable:
			hosts = append(hosts, r.Host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return x.replaceResults(ctx, hosts, model.HostFailed, drainedFinding)
}

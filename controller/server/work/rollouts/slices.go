package rollouts

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/runspec"
)

// prepareSlices divides the hosts that the plan of a request has, or that its plays name.
func (ro *Service) prepareSlices(ctx context.Context, q *model.Request) (prepared pipeline.Prepared, err error) {
	listed, err := ro.Requests.ListPlays(ctx, probeOf(q))
	hosts := listed.Hosts
	if err == nil && q.Options.Plan != nil {
		report, err := ro.Requests.PlanOf(ctx, q)
		if err != nil {
			return prepared, err
		}
		hosts, prepared.Pending = report.Hosts, report.Pending
	}
	var held []string
	if err == nil && runspec.ObeysHolds(q.Options) {
		held, err = ro.DB.HeldHosts(ctx, q.Project, q.Job)
	}

	// With serial: 1 or drain, four slices would take four hosts down at once.
	prepared.Sequential = (listed.Serial && !q.Options.Check) || q.Drains()
	rule := pipeline.SliceRule{Count: q.Definition.Slices, Size: q.Definition.SliceSize}
	if prepared.Sequential {
		rule.Count = min(rule.Count, 1)
	}
	if err == nil {
		var servers map[string]string
		if ro.AgentServers != nil {
			servers = ro.AgentServers()
		}
		sorted := slices.Compact(slices.SortedFunc(slices.Values(model.Without(hosts, held)), runindex.CompareNames))
		prepared.Stages, err = pipeline.DivideIntoSlices(sorted, servers, rule)
	}
	prepared.Held = model.Within(held, slices.Sorted(slices.Values(hosts)))

	wholeJob := q.Definition.Limit == "" && !q.Options.Partial()
	noneLeftOut := len(hosts) > 0 && len(held) == 0
	mayMissArrivals := q.LeavesHostsPending() && q.Options.Plan != nil // hosts may have arrived since the plan
	prepared.Complete = wholeJob && noneLeftOut && !mayMissArrivals

	// A job with converge can release a revision before it has any host.
	awaitsHosts := q.Converges() && !q.Options.Limited()
	switch {
	case err != nil || len(prepared.Stages) > 0:
	case len(hosts) > 0:
		err = model.Errorf("The job is held on all hosts of this run (%s).", model.HostList(hosts))
	case !limitedStep(q) && !awaitsHosts:
		err = model.Errorf("The plays match no host.")
	}
	return prepared, err
}

// countAsOneRun records what a successful run on all hosts of a job would: the job's last success,
// and that other hosts have left the job.
func countAsOneRun(ctx context.Context, tx *store.Tx, q *model.Request, p *model.Pipeline) (err error) {
	allSucceeded := p.State == model.PipelineSucceeded || p.Cause == model.CauseUpgradesKept
	if !allSucceeded || q.Options.Partial() {
		return nil
	}
	if !q.Options.Check {
		err = tx.SetPipelineSuccess(ctx, p)
	}
	if err == nil && p.Complete {
		err = tx.SaveCompleteSlices(ctx, p)
	}
	return err
}

// SlicesExceeded says why a slice must stop or not start if max_failures is counted over all slices, or returns "".
func (ro *Service) SlicesExceeded(ctx context.Context, q *model.Request, r model.Rules) (string, error) {
	isSlice := q.Options.Parent != nil && q.Options.Parent.Kind == model.StageSlice
	hasLimit := r.StopAboveHosts != 0 || r.StopAbovePercent != 0
	if !isSlice || !hasLimit {
		return "", nil
	}

	p, err := ro.DB.Pipeline(ctx, q.Options.Parent.Pipeline)
	if p == nil || err != nil {
		return "", err
	}

	runs, err := ro.DB.SliceRuns(ctx, p)
	if err != nil {
		return "", err
	}

	var bad, all int
	for _, s := range p.Stages {
		all += len(s.Hosts)
	}
	for _, run := range runs {
		c := run.Counts
		offline := 0
		if going := ro.Live.Get(run.ID); going != nil {
			going.View(func(report *record.Report, _ uint64) {
				c = record.Count(report.Recaps())
				offline = record.CountOffline(report.Recaps())
			})
		} else if p.Converges {
			indexed, err := ro.DB.RunOutcomes(ctx, run.ID)
			if err != nil {
				return "", err
			}
			if indexed != nil { // otherwise it was just deleted
				offline = indexed.Offline
			}
		}
		bad += c.Failed + c.Unreachable - offline
	}

	if !runspec.TooManyFailed(r, bad, all) {
		return "", nil
	}
	return fmt.Sprintf("the slices failed on %d of %d hosts", bad, all), nil
}

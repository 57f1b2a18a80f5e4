package notify

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// combineSlices returns a check that ran in slices as if it were one run. Its Run is a slice with
// something to report, if there is one. Other requests are returned as they are.
func (n *Notifier) combineSlices(ctx context.Context, o store.RequestResult) (store.RequestResult, error) {
	if o.Pipeline == "" || !o.Options.Check || o.PipelineKind() != model.PipelineSlices {
		return o, nil
	}
	p, err := n.DB.Pipeline(ctx, o.ID)
	if p == nil {
		return o, err
	}
	runs, err := n.DB.SliceRuns(ctx, p)
	if err != nil {
		return o, err
	}
	o.Pipeline, o.Cause, o.Finished = "", "", p.Finished
	if len(runs) == 0 || len(runs) < len(p.Stages) { // a slice did not start
		return o, nil
	}
	state, counts := combine(runs)
	o.State, o.Error, o.RunState = model.RequestFinished, "", string(state)
	o.Hosts, o.Failed, o.Unreachable = counts.Hosts(), counts.Failed, counts.Unreachable
	highest := -1
	for _, run := range runs {
		results, err := n.DB.HostJobs(ctx, store.HostJobQuery{Run: run.ID, OutOfSync: true})
		if err != nil {
			return o, err
		}
		before, rank := o.Drifted, 0
		for _, r := range results {
			if r.Status == model.HostDrifted {
				o.Drifted++
			}
			if r.Status == model.HostUnknown {
				o.Unknown++
			}
		}
		if o.Drifted > before || run.State != record.StateOK && run.State != record.StateChanged {
			quiet, err := n.History.Quiet(ctx, run.ID, n.Now())
			if err != nil {
				return o, err
			}
			rank = 2
			if quiet {
				rank = 1
			}
		}
		o.Slices = append(o.Slices, run.ID)
		if rank > highest {
			o.Run, highest = run.ID, rank
		}
	}
	return o, nil
}

// runsOf returns the runs that have the findings of a request.
func runsOf(o store.RequestResult) []string {
	if o.Slices != nil {
		return o.Slices
	}
	return []string{o.Run}
}

// combine returns the result of runs on disjoint hosts, such as slices, as if they were one run.
func combine(runs []*model.Run) (record.State, record.Counts) {
	var c record.Counts
	for _, r := range runs {
		c = record.Counts{OK: c.OK + r.OK, Changed: c.Changed + r.Changed, Failed: c.Failed + r.Failed, Unreachable: c.Unreachable + r.Unreachable}
	}
	for _, state := range []record.State{record.StateRunning, record.StateInterrupted, record.StateCancelled} {
		if slices.ContainsFunc(runs, func(r *model.Run) bool { return r.State == state }) {
			return state, c
		}
	}
	broken := slices.ContainsFunc(runs, func(r *model.Run) bool { return r.State == record.StateFailed && r.Failed+r.Unreachable == 0 })
	switch bad := c.Failed + c.Unreachable; {
	case broken, bad > 0 && c.OK+c.Changed == 0:
		return record.StateFailed, c
	case c.Failed > 0:
		return record.StateSomeFailed, c
	case slices.ContainsFunc(runs, func(r *model.Run) bool { return r.Unreachable > 0 && !r.State.Succeeded() }):
		return record.StateSomeUnreachable, c
	case c.Changed > 0:
		return record.StateChanged, c
	case c.OK == 0:
		return record.StateNoHosts, c
	}
	return record.StateOK, c
}

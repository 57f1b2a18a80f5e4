package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
)

// A drained host is out of service, although its files may be in sync. No check can see that, so
// the host is Failed until a run undrains it.

// noteDrained stores which hosts a run has drained and undrained, and notes those that stay
// drained.
func (x *indexer) noteDrained(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || x.run.State == record.StateRunning || x.report.Variant.OtherHosts() {
		return nil
	}
	drained, err := x.tx.DrainedHosts(ctx, project, job)
	if err != nil {
		return err
	}

	states := map[string]bool{}
	if !x.run.Check {
		maps.Copy(states, record.DrainStates(x.report.Health))
	}
	// Once the key drain is removed from the job, no run could undrain its hosts, and they would
	// stay Failed. A repetition or a rollback has an earlier definition, so it does not show that.
	q := x.request
	hasPresentDefinition := q != nil && q.Definition != nil && !q.Options.Repeats() && q.Options.Rollback == nil
	if hasPresentDefinition && q.Definition.Drain == "" {
		for host := range drained {
			if x.visits[host] != nil {
				states[host] = false
			}
		}
	}
	for _, host := range slices.Sorted(maps.Keys(states)) {
		if err := x.tx.SetDrained(ctx, project, job, host, x.run.ID, states[host]); err != nil {
			return err
		}
	}
	if len(drained)+len(states) == 0 {
		return nil
	}

	now, err := x.tx.DrainedHosts(ctx, project, job)
	for host := range drained {
		if now[host] == "" {
			x.note(host, func(f *status.Facts) { f.End(model.ReasonDrained) })
		}
	}
	for host, run := range now {
		x.note(host, func(f *status.Facts) { f.Set(model.Event{Kind: model.ReasonDrained, Run: run}) })
	}
	return err
}

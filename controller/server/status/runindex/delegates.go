package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
)

// A task with delegate_to may change one host on behalf of another, as when it takes a server out
// of a load balancer. If the run then fails on the server, the balancer stays that way. It has a
// status in the job for as long as that lasts, even if the job only delegates to it.

// noteDelegates notes the hosts that the run has changed for others on which it did not complete,
// and those for which it has now completed all such others.
func (x *indexer) noteDelegates(ctx context.Context) error {
	if x.visits == nil {
		return nil
	}
	if x.run.Check {
		return x.keepDelegates(ctx)
	}
	if !slices.ContainsFunc(x.report.Tasks, func(t *record.TaskReport) bool { return t.Delegated }) {
		return nil
	}
	completed := func(host string) bool {
		v := x.visits[host]
		return v != nil && !v.Partial && v.Found != model.HostUnreachable
	}

	earlier, err := x.tx.HostsWithEvent(ctx, x.run.JobID, model.ReasonDelegated, nil)
	if err != nil {
		return err
	}
	for _, host := range earlier {
		x.note(host, func(f *status.Facts) {
			e, _ := f.Event(model.ReasonDelegated)
			if e.Run > x.run.ID {
				return
			}
			e.Names = slices.DeleteFunc(slices.Clone(e.Names), completed)
			f.End(model.ReasonDelegated)
			if len(e.Names) > 0 {
				f.Set(e)
			} else if f.Last.Kind == status.DelegateVisit {
				f.End(model.ReasonUndoFailed)
			}
		})
	}

	if x.changes == nil || !x.report.Variant.IsZero() {
		return nil
	}
	tasks, left := map[[2]string]bool{}, map[string]bool{}
	for _, t := range x.report.Tasks {
		for host, outcome := range t.ByHost {
			if t.Delegated && outcome == record.Changed && !completed(host) {
				tasks[[2]string{t.Name, t.Path}], left[host] = true, true
			}
		}
	}

	inventory := setOf(x.report.Hosts.Hosts)
	isDelegated := func(s change.Step) bool { return tasks[[2]string{s.Task, s.Path}] && mayWrite(s) }
	for _, h := range x.changes.Hosts {
		if !inventory[h.Name] || !slices.ContainsFunc(h.Steps, isDelegated) {
			continue
		}
		x.note(h.Name, func(f *status.Facts) {
			x.addDelegate(f)
			before, _ := f.Event(model.ReasonDelegated)
			names := slices.AppendSeq(slices.Clone(before.Names), maps.Keys(left))
			slices.Sort(names)
			f.Add(model.Event{Kind: model.ReasonDelegated, At: x.run.Started, Run: x.run.ID, Names: slices.Compact(names)})
		})
	}
	return nil
}

// keepDelegates keeps the job's delegates through a check. A check of the whole inventory would
// otherwise drop a balancer as a host that has left the job, while its server is still out.
func (x *indexer) keepDelegates(ctx context.Context) error {
	delegates, err := x.tx.HostsWithEvent(ctx, x.run.JobID, model.ReasonDelegated, nil)
	for _, host := range delegates {
		x.note(host, x.addDelegate)
	}
	return err
}

// addDelegate makes the run the last one of a host that is not among the job's own.
func (x *indexer) addDelegate(f *status.Facts) {
	if f.Last.Run == "" || (f.Last.Kind == status.DelegateVisit && f.Last.Run < x.run.ID) {
		f.Last = status.Visit{Run: x.run.ID, At: x.run.Started, Found: model.HostUnknown, Kind: status.DelegateVisit, Partial: true}
	}
}

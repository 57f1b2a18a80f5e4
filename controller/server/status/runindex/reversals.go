package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

// undoCommand is the record.Run.Command of an undo. Such a run does not stand for its job: it
// never marks a host as in sync, and is no baseline for drift.
const undoCommand = "undo"

// reversalEvents has the event that each state of a reversal is for a host, if it is one.
var reversalEvents = map[string]model.ReasonKind{
	string(record.HostUndone):       model.ReasonUndone,
	string(record.HostPartlyUndone): model.ReasonUndoFailed,
	string(record.HostConflict):     model.ReasonUndoFailed,
	string(record.HostNotUndoable):  model.ReasonUndoFailed,
	string(record.HostUndoFailed):   model.ReasonUndoFailed,
	string(record.HostLeftAlone):    "",
	string(record.HostDeparted):     "",

	string(record.LockoutArmed):          model.ReasonLockout,
	string(record.LockoutUnconfirmed):    model.ReasonLockout,
	string(record.LockoutReverted):       model.ReasonLockout,
	string(record.LockoutAccessRestored): model.ReasonLockout,
	string(record.LockoutDisarmed):       "",
}

// ReversalsOf groups what a report says about undo and lockout timers by run and state.
func ReversalsOf(r *record.Report) (list []model.Reversal) {
	type key struct {
		target, state string
		lockout       bool
	}
	places := map[key]int{}
	add := func(k key, host string) {
		if _, known := reversalEvents[k.state]; !known || len(places) > maxFindings { // a record may come from elsewhere
			return
		}
		if _, ok := places[k]; !ok {
			places[k] = len(list)
			list = append(list, model.Reversal{
				Run: r.ID, Target: clipped(k.target, maxTitle), Lockout: k.lockout, State: k.state, Check: !k.lockout && r.Hosts != nil && r.Check,
			})
		}
		list[places[k]].Hosts = append(list[places[k]].Hosts, host)
	}
	undone := map[[2]string]bool{}
	for _, u := range r.Undone {
		undone[[2]string{u.Run, u.Host}] = u.State == record.HostUndone && !r.Check
		k := key{u.Run, string(u.State), false}
		add(k, u.Host)
		if i, known := places[k]; known {
			explain(&list[i], u)
		}
	}
	for _, l := range r.Lockouts() {
		// The undo of the rest is often the first run to get the verdict, which it then outdates.
		if l.State != record.LockoutAccessRestored || !undone[[2]string{l.Run, l.Host}] {
			add(key{l.Run, string(l.State), true}, l.Host)
		}
	}
	for _, v := range list {
		for _, hosts := range [][]string{v.Hosts, v.ChangesRemain, v.UnknownEffects, v.NotReached} {
			slices.SortFunc(hosts, CompareNames)
		}
	}
	return list
}

// explain notes why a host is not undone.
func explain(v *model.Reversal, u *record.Undone) {
	if u.ChangesRemain {
		v.ChangesRemain = append(v.ChangesRemain, u.Host)
	}
	if u.UnknownEffects {
		v.UnknownEffects = append(v.UnknownEffects, u.Host)
	}
	if u.NotReached {
		v.NotReached = append(v.NotReached, u.Host)
	}
}

// saveReversals records the undos and lockouts that a finished run reports, and their effect on hosts.
func (x *indexer) saveReversals(ctx context.Context) error {
	if x.run.State == record.StateRunning {
		return nil
	}
	for _, v := range ReversalsOf(x.report) {
		target, err := x.tx.RunOwner(ctx, v.TargetRun())
		if err != nil {
			return err
		}
		// A host reports its verdict to whichever job comes next. Nothing else may concern the runs of others.
		if target == nil || target.Owner != x.run.Owner && (!v.Lockout || x.run.Sender != "") {
			continue
		}
		if err := x.tx.LockIndex(ctx); err != nil { // it may reject a revision for all hosts
			return err
		}
		if err := x.tx.SaveReversal(ctx, v); err != nil {
			return err
		}
		if err := x.noteReversal(ctx, v, target); err != nil {
			return err
		}
		if err := x.noteRedone(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

// noteReversal stores what a reversal means for the hosts in the job of its target.
func (x *indexer) noteReversal(ctx context.Context, v model.Reversal, target *store.IndexedRun) error {
	e := model.Event{Kind: reversalEvents[v.State], At: x.run.Started, Run: x.run.ID, Undo: model.UndoOutcome{Target: v.Target, State: v.State}}
	job := target.JobID
	switch q := x.request; {
	case v.Check:
		return nil
	case v.Lockout: // a later run may report it, and then also ends it
		e.At, e.Run = target.Started, target.ID
	case v.State == string(record.HostLeftAlone) && q != nil && q.Options.Parent != nil && q.Options.Parent.Automatic:
		e.Kind, e.Request = model.ReasonUndoFailed, q.Options.Parent.Pipeline // it keeps a failed change, and no user is watching
	case e.Kind == model.ReasonUndone:
		original, err := x.originalRun(ctx, v.Target)
		if err != nil {
			return err
		}
		first, err := x.tx.RunOwner(ctx, original)
		if err != nil {
			return err
		}
		if original != v.Target && first != nil && first.Owner == x.run.Owner { // only a check can confirm the state before that undo
			e.Kind, job = model.ReasonUndoReversed, first.JobID
		}
	}
	if e.Kind == "" {
		return nil
	}

	remaining, unknown := setOf(v.ChangesRemain), setOf(v.UnknownEffects)
	reached := model.Without(v.Hosts, slices.Sorted(slices.Values(v.NotReached)))
	ids, err := x.tx.HostIDs(ctx, reached)
	if err != nil {
		return err
	}
	c := store.FactsChange{Job: job, Hosts: slices.Collect(maps.Keys(ids)), At: finishedAt(x.run)}
	if e.Kind == model.ReasonUndoFailed && job == x.run.JobID { // it may add a delegate to the job
		c.Run = x.run
	}
	return x.tx.ChangeFacts(ctx, c, func(id int64, f *status.Facts) {
		e.Undo.ChangesRemain, e.Undo.UnknownEffects = remaining[ids[id]], unknown[ids[id]]
		x.recordUndo(f, e)
	})
}

// recordUndo adds the event of a reversal, with the visit of the undo that it is of.
func (x *indexer) recordUndo(f *status.Facts, e model.Event) {
	v := status.Visit{Run: x.run.ID, At: x.run.Started, Kind: status.UndoVisit, Found: model.HostUnknown}
	switch isDelegate := f.Last.Run == "" || f.Last.Kind == status.DelegateVisit; {
	case e.Kind == model.ReasonLockout:
		f.Add(e)
		return
	case isDelegate && e.Kind == model.ReasonUndoFailed:
		x.addDelegate(f)
		f.Add(e)
		return
	case isDelegate: // it lacks nothing of the job
		f.End(model.ReasonDelegated, model.ReasonUndoFailed, model.ReasonUndoing)
		return
	case e.Kind == model.ReasonUndone:
		v.Found = model.HostPending
	case e.Kind == model.ReasonUndoFailed:
		v.Found, v.Partial = model.HostFailed, true
	}
	f.Record(v)
	f.Add(e)
}

// originalRun follows undos to their targets, and returns the first run that is no undo.
func (x *indexer) originalRun(ctx context.Context, run string) (string, error) {
	const maxUndos = 100 // a record may come from elsewhere
	for range maxUndos {
		list, err := x.tx.ReversalsBy(ctx, run)
		at := slices.IndexFunc(list, func(v model.Reversal) bool { return !v.Lockout })
		if at < 0 {
			return run, err
		}
		run = list[at].TargetRun()
	}
	return run, nil
}

// finishUndo covers the hosts for which an undo that has ended has no result.
func (x *indexer) finishUndo(ctx context.Context) error {
	if !x.run.Undo || x.run.Check || x.run.State == record.StateRunning {
		return nil
	}
	if err := x.tx.LockIndex(ctx); err != nil {
		return err
	}
	results, err := x.tx.HostResults(ctx, x.run.JobID)
	if err != nil {
		return err
	}

	started := map[string]bool{}
	for _, t := range x.report.Tasks {
		maps.Copy(started, setOf(t.Play.Hosts))
	}
	for _, u := range x.report.Undone {
		delete(started, u.Host)
	}
	change := func(host string, f *status.Facts) {
		e := model.Event{Kind: model.ReasonUndoFailed, At: x.run.Started, Run: x.run.ID}
		if started[host] {
			x.recordUndo(f, e)
		} else if x.report.End == nil && f.Has(model.ReasonUndoing) { // the record lacks the hosts that it was changing
			e.Kind = model.ReasonUndoKilled
			f.Add(e)
		}
		if x.request == nil || x.request.State.Open() { // otherwise it is indexed again, and another undo may be running
			f.End(model.ReasonUndoing)
		}
	}
	if err := x.tx.ChangeFactsOf(ctx, x.run.JobID, hostsChangedBy(results, change), finishedAt(x.run), change); err != nil {
		return err
	}

	// It may have brought a rejected revision back, or rejected one that some hosts keep.
	if q := x.request; q != nil && q.State.Open() && x.report.End != nil {
		return MarkRejected(ctx, x.tx, q.Project, q.Job, finishedAt(x.run))
	}
	return nil
}

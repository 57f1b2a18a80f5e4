package runindex

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// undoCommand is the record.Run.Command of an undo. Such a run does not stand for its job: it
// never marks a host as in sync, and is no baseline for drift.
const undoCommand = "undo"

// reversalEffects has the status of a host after a reversal, and the finding that explains it.
var reversalEffects = map[string]struct {
	status model.HostStatus
	text   string
}{
	string(record.HostUndone):         {model.HostPending, "was undone"},
	string(record.HostPartlyUndone):   {model.HostFailed, "was partly undone"},
	string(record.HostConflict):       {model.HostFailed, "was undone with conflicts"},
	string(record.HostNotUndoable):    {model.HostFailed, "could not be undone"},
	string(record.HostUndoFailed):     {model.HostFailed, "could not be undone"},
	string(record.HostLeftAlone):      {},
	string(record.HostDeparted):       {},
	string(record.LockoutArmed):       {model.HostFailed, "did not disarm its lockout timer"},
	string(record.LockoutUnconfirmed): {model.HostFailed, "was not confirmed by a new login"},
	string(record.LockoutReverted):    {model.HostFailed, "was reverted after a lockout"},
	string(record.LockoutDisarmed):    {},

	string(record.LockoutAccessRestored): {model.HostFailed, "was reverted only as far as access after a lockout"},
}

// ReversalsOf groups what a report says about undo and lockout timers by run and state.
func ReversalsOf(r *record.Report) (list []model.Reversal) {
	type key struct {
		target, state string
		lockout       bool
	}
	places := map[key]int{}
	add := func(k key, host string) {
		if _, known := reversalEffects[k.state]; !known || len(places) > maxFindings { // a record may come from elsewhere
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

// hostsByReason groups the hosts that a reversal has reached by the end of their finding, which
// says why they are not undone.
func hostsByReason(v model.Reversal) map[string][]string {
	reasons := map[string]string{}
	for _, host := range v.UnknownEffects {
		reasons[host] = ": it ran commands whose effects are unknown"
		if v.State == string(record.HostUndone) {
			reasons[host] = ": the effects of its commands stay, and verify has passed"
		}
	}
	for _, host := range v.ChangesRemain {
		if reasons[host] == "" {
			reasons[host] = ": some changes remain"
		} else {
			reasons[host] += ", and some changes remain"
		}
	}

	hosts := map[string][]string{}
	for _, host := range model.Without(v.Hosts, slices.Sorted(slices.Values(v.NotReached))) {
		hosts[reasons[host]] = append(hosts[reasons[host]], host)
	}
	return hosts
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
		if err := x.tx.SaveReversal(ctx, v); err != nil {
			return err
		}
		reversed, err := x.markReversedUndo(ctx, v)
		if err != nil {
			return err
		}
		if reversed {
			continue
		}
		explaining, effect := *x.run, reversalEffects[v.State]
		explaining.JobID = target.JobID
		if v.State == string(record.HostLeftAlone) && !v.Check {
			if err := x.failLeftAlone(ctx, &explaining, v); err != nil {
				return err
			}
		}
		if v.Lockout {
			explaining = *target
		}
		if effect.status != "" && !v.Check {
			byReason := hostsByReason(v)
			for _, reason := range slices.Sorted(maps.Keys(byReason)) {
				text := "Run " + v.Target + " " + effect.text + reason
				if err := x.setStatus(ctx, &explaining, byReason[reason], effect.status, text); err != nil {
					return err
				}
			}
		}
	}
	return x.saveUnfinishedUndo(ctx)
}

// failLeftAlone makes the hosts Failed that the undo after a failed rollout has left alone. They
// keep a change that has failed, and no user is watching.
func (x *indexer) failLeftAlone(ctx context.Context, explaining *store.IndexedRun, v model.Reversal) error {
	if _, job := x.serverJob(); job == "" {
		return nil
	}
	q, err := x.tx.Request(ctx, x.run.Request)
	if q == nil || q.Options.Parent == nil || !q.Options.Parent.Automatic {
		return err
	}
	text := fmt.Sprintf("Rollout %d failed, and its undo left the host alone. Roll the job back, or undo the rollout with an override", q.Options.Parent.Pipeline)
	return x.setStatus(ctx, explaining, v.Hosts, model.HostFailed, text)
}

// markReversedUndo makes hosts Unknown if v has completely reversed an undo on them, and reports
// whether it has. They are as before that undo, which only a check can confirm to be in sync.
func (x *indexer) markReversedUndo(ctx context.Context, v model.Reversal) (bool, error) {
	if v.Lockout || v.Check || v.State != string(record.HostUndone) {
		return false, nil
	}
	original, err := x.originalRun(ctx, v.Target)
	if err != nil || original == v.Target {
		return false, err
	}
	target, err := x.tx.RunOwner(ctx, original)
	if target == nil || target.Owner != x.run.Owner {
		return false, err
	}

	explaining := *x.run
	explaining.JobID = target.JobID
	return true, x.setStatus(ctx, &explaining, v.Hosts, model.HostUnknown, "An undo was reversed. Check or run the job")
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

// saveUnfinishedUndo covers the hosts for which an interrupted undo has no result.
func (x *indexer) saveUnfinishedUndo(ctx context.Context) error {
	if x.run.Command != undoCommand || x.run.Check {
		return nil
	}
	left := map[string]bool{}
	for _, t := range x.report.Tasks {
		for _, host := range t.Play.Hosts {
			left[host] = true
		}
	}
	for _, u := range x.report.Undone {
		delete(left, u.Host)
	}
	return x.setStatus(ctx, x.run, slices.Collect(maps.Keys(left)), model.HostFailed, "An undo did not finish")
}

// setStatus gives the job of a run a status on the hosts where no later run has replaced that run.
// A text becomes a finding.
func (x *indexer) setStatus(ctx context.Context, run *store.IndexedRun, hosts []string, status model.HostStatus, text string) error {
	if run.JobID == 0 || len(hosts) == 0 {
		return nil
	}
	before, err := x.tx.HostJobsToReplace(ctx, run.JobID)
	if err != nil {
		return err
	}
	ids, err := x.hostIDs(ctx, hosts)
	if err != nil {
		return err
	}
	changes, members := transitions{}, []int{}
	ids = slices.DeleteFunc(ids, func(id int64) bool {
		b, ok := before[id]
		explained := b.Run == run.ID && b.Status == model.HostFailed && status == model.HostFailed && run.Command != undoCommand // by a failed task
		return !ok || b.Run > run.ID || explained
	})
	for _, id := range ids {
		members = append(members, int(id))
		if before[id].Status != status {
			changes.add(id, before[id].Status, status)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	row := &store.Finding{Task: text, State: record.StateFailed, Members: record.Ranges(members)}
	if status.Differs() {
		row.State = record.StateChanged
	}
	if text != "" {
		if err := x.tx.AddFinding(ctx, run, row, len(ids)); err != nil {
			return err
		}
	}
	if err := x.tx.SetHostStatuses(ctx, run, ids, status, row.ID, finishedAt(x.run)); err != nil {
		return err
	}
	at := *x.run
	at.ID, at.JobID = run.ID, run.JobID
	return x.tx.AddStatusChanges(ctx, changes.rows(&at, nil))
}

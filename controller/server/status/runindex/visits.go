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

// evaluate sets what a run that stands for its job has found on each host.
func (x *indexer) evaluate(ctx context.Context) (err error) {
	run := x.run
	if run.JobID == 0 || run.State == record.StateRunning || x.report.End == nil || x.report.Variant.OtherHosts() || run.Undo {
		return nil
	}
	if x.before, err = x.tx.BriefResults(ctx, run.JobID, x.among()); err != nil {
		return err
	}

	x.visits = make(map[string]*status.Visit, len(x.recaps))
	unfinished := setOf(x.report.End.Unfinished)
	refreshes := x.report.RefreshesByHost() // check mode reports them as changes on any host
	var differing []string
	for _, host := range x.recaps {
		v := x.newVisit()
		v.Partial = unfinished[host.Host] || !x.report.Variant.IsZero()
		switch outcome := host.State(); {
		case outcome == record.StateUnreachable:
			v.Found = model.HostUnreachable
		case outcome == record.StateFailed && run.Check: // often because check mode skipped what the task needs
			v.Found, v.Partial = model.HostUnknown, true
		case outcome == record.StateFailed:
			v.Found, v.Partial = model.HostFailed, true
		}
		x.visits[host.Host] = &v

		if mayDiffer(host, refreshes) && run.Check && v.Found != model.HostUnreachable {
			differing = append(differing, host.Host)
		}
	}

	if q := x.request; q != nil && q.Options.Remediation != nil && !run.Check {
		for _, host := range q.Options.Remediation.Pending { // a repair does not apply these changes
			if v := x.visits[host]; v != nil && v.Found == model.HostInSync {
				v.Found = model.HostPending
			}
		}
	}
	return x.detectDrift(ctx, differing)
}

// newVisit returns the visit of a host on which the run has succeeded, and found no difference.
func (x *indexer) newVisit() status.Visit {
	v := status.Visit{Run: x.run.ID, At: x.run.Started, Found: model.HostInSync, Kind: status.ApplyVisit}
	if x.run.Check {
		v.Kind = status.CheckVisit
	} else if q := x.request; q != nil {
		// The inputs of a run that follows them may have changed again since its start.
		v.KeptInputs = q.UsesKeptSecrets() || (q.Options.Converge != nil && q.Options.Converge.Inputs)
	}
	return v
}

// dropIdleVisits leaves out the hosts about which the run says less than what is known. A run with
// tags does not stand for its job, and only counts where it finds something on a host that was in
// sync.
func (x *indexer) dropIdleVisits(ctx context.Context) error {
	if !x.report.Variant.IsZero() {
		maps.DeleteFunc(x.visits, func(host string, v *status.Visit) bool {
			return x.before[x.hosts[host]].Found != model.HostInSync || v.Found == model.HostInSync || v.Found == model.HostUnknown
		})
	}
	return x.dropUnappliedPlan(ctx)
}

// dropUnappliedPlan leaves out what the plan of a request says about hosts if the job has never
// run. Until the request is approved and applied, the hosts lack nothing. A host without another
// job keeps its result, since it would otherwise show as in sync before anything has run there.
func (x *indexer) dropUnappliedPlan(ctx context.Context) error {
	if len(x.visits) == 0 || !x.isPlan() {
		return nil
	}
	applied, err := x.tx.FinishedRunsBefore(ctx, x.run.ID, x.run.JobID, x.run.Inventory, false, 1)
	if err != nil || len(applied) > 0 {
		return err
	}
	configured, err := x.tx.HostsWithJobs(ctx, x.among())
	if err != nil {
		return err
	}

	// A check often fails on a host that lacks what an earlier task installs, which gives Unknown.
	maps.DeleteFunc(x.visits, func(host string, v *status.Visit) bool {
		_, known := x.before[x.hosts[host]]
		_, hasOtherJob := slices.BinarySearch(configured, x.hosts[host])
		return !known && hasOtherJob && (v.Found.Differs() || v.Found == model.HostUnknown)
	})
	return nil
}

// isPlan reports whether the run is the plan of a request.
func (x *indexer) isPlan() bool { return x.request != nil && x.request.Options.PlanFor != 0 }

// note adds a change of a host's facts in the run's job. The changes follow the host's visit.
func (x *indexer) note(host string, change func(*status.Facts)) {
	x.notes[host] = append(x.notes[host], change)
}

// addEvent notes an event of the run on a host.
func (x *indexer) addEvent(host string, e model.Event) {
	e.At, e.Run = x.run.Started, x.run.ID
	x.note(host, func(f *status.Facts) { f.Add(e) })
}

// ownEvents are the kinds that a run may have stored before it was resumed.
var ownEvents = []model.ReasonKind{model.ReasonTaskFailed, model.ReasonStopped, model.ReasonHandlersDue, model.ReasonPartialRun, model.ReasonDelegated}

// saveFacts stores the visits and the notes. The hosts that stay in sync take one statement.
func (x *indexer) saveFacts(ctx context.Context) error {
	if x.run.JobID == 0 || len(x.visits)+len(x.notes) == 0 {
		return nil
	}

	settled := x.newVisit()
	var unsettled []int64
	changing := map[int64]string{}
	for _, r := range x.recaps {
		id, v := x.hosts[r.Host], x.visits[r.Host]
		staysInSync := v != nil && v.Found == model.HostInSync && !v.Partial && x.before[id].Settled && x.before[id].Counted && x.notes[r.Host] == nil
		if staysInSync {
			settled.Skipped = settled.Skipped || v.Skipped
		} else {
			unsettled = append(unsettled, id)
		}
		if !staysInSync && v != nil {
			changing[id] = r.Host
		}
	}
	for host := range x.notes {
		if _, err := x.hostIDs(ctx, []string{host}); err != nil {
			return err
		}
		changing[x.hosts[host]] = host
	}

	c := store.FactsChange{Job: x.run.JobID, Hosts: slices.Collect(maps.Keys(changing)), At: finishedAt(x.run), Run: x.run}
	if err := x.tx.ChangeFacts(ctx, c, func(id int64, f *status.Facts) { x.record(changing[id], f) }); err != nil {
		return err
	}
	if len(unsettled) < len(x.recaps) {
		if err := x.tx.AdvanceSettledHosts(ctx, x.run, settled, unsettled); err != nil {
			return err
		}
	}
	return x.removeOtherHosts(ctx)
}

// record applies the visit and the notes of a host.
func (x *indexer) record(host string, f *status.Facts) {
	if v := x.visits[host]; v != nil {
		for _, kind := range ownEvents {
			if e, has := f.Event(kind); has && e.Run == x.run.ID {
				f.End(kind)
			}
		}
		x.judgeFailedTasks(host, v, f)
		f.Record(*v)
	}
	for _, change := range x.notes[host] {
		change(f)
	}
}

// removeOtherHosts ends the results of the hosts that a run on the whole inventory did not have.
func (x *indexer) removeOtherHosts(ctx context.Context) error {
	r := x.report
	hadAllHosts := r.Variant.IsZero() && r.Hosts != nil && r.Limit == "" && len(r.UnreadInventory) == 0 && !r.State.Bad()
	if x.visits == nil || x.run.HostSet == 0 || !hadAllHosts {
		return nil
	}
	if err := x.tx.SaveCompleteRun(ctx, x.run.JobID, x.run.Inventory, x.run.Started); err != nil {
		return err
	}

	others := maps.Clone(x.before)
	for host := range x.visits {
		delete(others, x.hosts[host])
	}
	maps.DeleteFunc(others, func(_ int64, before store.BriefResult) bool { return !before.Counted })
	if len(others) == 0 {
		return nil
	}
	if err := x.tx.LockIndex(ctx); err != nil {
		return err
	}
	removed, err := x.tx.RemovedHosts(ctx, x.run.JobID)
	if err != nil {
		return err
	}

	changes := transitions{}
	for host, before := range others {
		if removed[host] {
			changes.add(host, before.Status, "")
		}
	}
	return x.tx.AddStatusChanges(ctx, changes.rows(x.run, nil))
}

// noteAnswers records when hosts last answered, and tells the jobs that could not reach them.
func (x *indexer) noteAnswers(ctx context.Context) error {
	if err := x.tx.AddHostOwners(ctx, x.run); err != nil || x.run.State == record.StateRunning {
		return err
	}
	at, unreachable := finishedAt(x.run), x.unreachable()
	if err := x.tx.SetHostsSeen(ctx, x.run, unreachable, at); err != nil {
		return err
	}
	missed, err := x.tx.MissedHostsOf(ctx, x.run, x.among(), unreachable, at)
	if err != nil {
		return err
	}

	for job, hosts := range missed {
		err := x.tx.ChangeFacts(ctx, store.FactsChange{Job: job, Hosts: hosts, At: at}, func(_ int64, f *status.Facts) {
			if !f.Has(model.ReasonReconnected) {
				f.Add(model.Event{Kind: model.ReasonReconnected, At: at})
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// unreachable returns the hosts that never answered during the run.
func (x *indexer) unreachable() (ids []int64) {
	for _, host := range x.recaps {
		failedAtOnce := host.Unreachable > 0 && host.OK+host.Failed == 0
		if failedAtOnce || host.NeverReached {
			ids = append(ids, x.hosts[host.Host])
		}
	}
	return ids
}

package runindex

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

// A run can end early on a host where nothing failed: it is canceled, or another host's failure
// keeps the next playbook from starting. It then says nothing about the tasks that it did not reach.

// endedEarly reports whether a run may have left out tasks on hosts that did not fail.
func endedEarly(r *record.Report) bool {
	return r.End == nil || r.End.Error != "" || r.End.Aborted || r.Aborted || r.State == record.StateInterrupted || r.State == record.StateCancelled
}

// noteStopped covers the hosts on which a run has ended early without finding anything. A real run
// leaves them in doubt. What is known stays if the run has not reached the tasks that it is about.
func (x *indexer) noteStopped(ctx context.Context) error {
	if x.visits == nil || !x.report.Variant.IsZero() {
		return nil
	}
	unreached, err := x.unreachedChanges(ctx)
	if err != nil {
		return err
	}

	for host, v := range x.visits {
		if v.Found != model.HostInSync {
			continue
		}
		id := x.hosts[host]
		before := x.before[id]
		keepsChanges := before.Found.Differs() && slices.ContainsFunc(unreached[before.Run], func(row *findingRow) bool { return row.members.has(int(id)) })
		if v.Partial && !x.run.Check {
			x.addEvent(host, model.Event{Kind: model.ReasonStopped})
		}
		if keepsChanges || (v.Partial && x.run.Check && before.Found == model.HostInSync) {
			delete(x.visits, host)
		} else if v.Partial {
			v.Found = model.HostUnknown
		}
	}

	for host := range x.stoppedInFirstTask() { // its first task may have changed it
		stopped := x.newVisit()
		stopped.Found, stopped.Partial = model.HostUnknown, true
		x.note(host, func(f *status.Facts) {
			if !f.Found().Differs() {
				f.Record(stopped)
			}
		})
		x.addEvent(host, model.Event{Kind: model.ReasonStopped})
	}
	return nil
}

// unreachedChanges returns the changes that earlier checks have found in tasks before which the run
// has ended, by check.
func (x *indexer) unreachedChanges(ctx context.Context) (map[string][]*findingRow, error) {
	if !endedEarly(x.report) {
		return nil, nil
	}
	_, rows, err := resultsWithFindings(ctx, x.tx.Reader, store.HostJobQuery{Job: x.run.JobID, OutOfSync: true, Among: x.among()})
	reached := map[string]bool{}
	for _, t := range x.report.Tasks {
		reached[t.Name] = true
	}
	return changesByRun(slices.DeleteFunc(rows, func(row store.Finding) bool { return reached[row.Task] })), err
}

// stoppedInFirstTask returns the hosts without a result in the batch during which a real run was
// stopped. Later batches are untouched.
func (x *indexer) stoppedInFirstTask() map[string]bool {
	r := x.report
	wasStopped := r.End != nil && (r.State == record.StateCancelled || r.State == record.StateInterrupted)
	appliesJob := x.run.JobID != 0 && !x.run.Check && !x.run.Undo && r.Variant.IsZero()
	if !wasStopped || !appliesJob || len(r.Tasks) == 0 {
		return nil
	}

	hosts := setOf(r.Tasks[len(r.Tasks)-1].Play.Hosts)
	for _, recap := range x.recaps {
		delete(hosts, recap.Host)
	}
	return hosts
}

// ran reports whether the baseline is known to have run a finding's task on a host.
func (c *comparison) ran(host string, f *record.Finding) bool {
	text, _, _ := strings.Cut(c.was.inputs[hostPrefix+host], " ")
	place, err := strconv.Atoi(text)
	return err == nil && slices.ContainsFunc(f.Inputs[host], func(input string) bool {
		task, _, _ := strings.Cut(input, "/")
		return c.hadInput(task, place)
	})
}

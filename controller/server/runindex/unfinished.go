package runindex

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// A run can end early on a host where nothing failed: it is canceled, or another host's failure
// keeps the next playbook from starting. It then says nothing about the tasks that it did not reach.

const unfinishedFinding = "The run ended before the host's last task"

// endedEarly reports whether a run may have left out tasks on hosts that did not fail.
func endedEarly(r *record.Report) bool {
	return r.End == nil || r.End.Error != "" || r.End.Aborted || r.Aborted || r.State == record.StateInterrupted || r.State == record.StateCancelled
}

// keepUnreached keeps the drift and the pending changes of hosts if the run ended before their tasks.
func (x *indexer) keepUnreached(ctx context.Context) error {
	if !endedEarly(x.report) {
		return nil
	}
	_, rows, err := resultsWithFindings(ctx, x.tx.Reader, store.HostJobQuery{Job: x.run.JobID, OutOfSync: true})
	reached := map[string]bool{}
	for _, t := range x.report.Tasks {
		reached[t.Name] = true
	}
	unreached := changesByRun(slices.DeleteFunc(rows, func(row store.Finding) bool { return reached[row.Task] }))
	maps.DeleteFunc(x.results, func(_ string, r *store.HostJob) bool {
		b := x.before[r.Host]
		return r.Status == model.HostInSync && b.Status.Differs() &&
			slices.ContainsFunc(unreached[b.Run], func(row *findingRow) bool { return row.members.has(int(r.Host)) })
	})
	return err
}

// markUnfinished gives the status Unknown to the hosts on which a run was stopped between its
// tasks, and which would be in sync. A check that was stopped only keeps that status.
func (x *indexer) markUnfinished(ctx context.Context) error {
	if x.results == nil || !x.report.Variant.IsZero() {
		return nil
	}

	unfinished := setOf(x.report.End.Unfinished)
	var hosts []string
	for _, r := range x.recaps {
		before := x.before[x.hosts[r.Host]].Status
		status := before
		if result := x.results[r.Host]; result != nil {
			status = result.Status
		}
		lacksEvidence := !x.run.Check || (before != model.HostInSync && !before.Differs())
		if unfinished[r.Host] && status == model.HostInSync && lacksEvidence {
			hosts = append(hosts, r.Host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return x.replaceResults(ctx, hosts, model.HostUnknown, unfinishedFinding)
}

// markStoppedInFirstTask is markUnfinished for the hosts without any result, which are not among
// the hosts of the run. Their first task may have changed them.
func (x *indexer) markStoppedInFirstTask(ctx context.Context) error {
	hosts := x.stoppedInFirstTask()
	if len(hosts) == 0 {
		return nil
	}
	results, err := x.tx.HostResults(ctx, x.run.JobID)
	if err != nil {
		return err
	}

	var members []int
	changes := transitions{}
	for host := range hosts {
		switch r, known := results[host]; {
		case !known: // its first run of the job
			ids, err := x.hostIDs(ctx, []string{host})
			if err != nil {
				return err
			}
			members = append(members, int(ids[0]))
			changes.add(ids[0], r.Status, model.HostUnknown)
		case r.Run < x.run.ID && r.Status == model.HostInSync:
			members = append(members, int(r.Host))
			changes.add(r.Host, r.Status, model.HostUnknown)
		case r.Run == x.run.ID && r.Status == model.HostUnknown: // the run is indexed again
			members = append(members, int(r.Host))
		}
	}
	if len(members) == 0 {
		return nil
	}

	row := &store.Finding{Task: unfinishedFinding, State: record.StateFailed, Members: record.Ranges(members)}
	if err := x.tx.AddFinding(ctx, x.run, row, len(members)); err != nil {
		return err
	}
	for _, host := range members {
		result := &store.HostJob{Job: x.run.JobID, Host: int64(host), Status: model.HostUnknown, Started: x.run.Started, Run: x.run.ID, Finding: row.ID}
		if err := x.tx.SaveHostJob(ctx, result, x.run.Inventory); err != nil {
			return err
		}
	}
	return x.tx.AddStatusChanges(ctx, changes.rows(x.run, nil))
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

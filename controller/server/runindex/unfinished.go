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
		lacksEvidence := !x.run.Check || before == model.HostUnknown || before == model.HostFailed
		if unfinished[r.Host] && status == model.HostInSync && lacksEvidence {
			hosts = append(hosts, r.Host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return x.replaceResults(ctx, hosts, model.HostUnknown, "The run ended before the host's last task")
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

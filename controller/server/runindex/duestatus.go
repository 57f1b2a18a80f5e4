package runindex

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// A host with a due handler is not in sync, although its files may be: a service still runs with
// its earlier configuration. No check can see that, so the host is Failed until the handler runs.

// dueAfter returns the handlers that are due on the hosts of a run after it. It reads records, so
// it is called before the transaction that indexes the run.
func (h *History) dueAfter(ctx context.Context, r *record.Report) (map[string]*record.Due, error) {
	project, job, _ := strings.Cut(r.Job, "/")
	ofOwnHosts := job != "" && r.Hosts != nil && !r.Variant.OtherHosts() && r.Command != undoCommand
	if !ofOwnHosts || r.State == record.StateRunning {
		return nil, nil
	}

	due, err := h.stillDue(ctx, r, project, job)
	if err != nil || r.Check || StateOf(r).Succeeded() {
		return due, err
	}

	own, _ := r.ReadDue() // it returns the lines before any damage
	maps.DeleteFunc(own, func(_ string, state *record.Due) bool { return !state.HasHandlers() })
	if len(due) == 0 {
		return own, nil
	}
	maps.Copy(due, own)
	return due, nil
}

// stillDue returns the handlers that earlier runs have left due and that a run was not given, on
// the hosts that it would bring in sync.
func (h *History) stillDue(ctx context.Context, r *record.Report, project, job string) (map[string]*record.Due, error) {
	if !r.Check {
		q, err := h.db.Request(model.Unrestricted(ctx), r.Request)
		if err != nil || q == nil || q.RunsDueHandlers() {
			return nil, err
		}
	}

	var hosts []string
	for _, host := range r.Recaps() {
		repaired := !r.Check && host.State() == record.StateChanged
		if host.State() == record.StateOK || repaired {
			hosts = append(hosts, host.Host)
		}
	}
	if len(hosts) == 0 {
		return nil, nil
	}
	return h.DueHandlers(ctx, project, job, hosts, r.Begun)
}

// failDueHosts gives the status Failed to the hosts with due handlers that would be in sync.
func (x *indexer) failDueHosts(ctx context.Context) error {
	if _, job := x.serverJob(); job == "" || len(x.due) == 0 {
		return nil
	}

	hostsByText := map[string][]string{}
	for _, r := range x.recaps {
		status := x.before[x.hosts[r.Host]].Status
		if result := x.results[r.Host]; result != nil {
			status = result.Status
		}
		mayBeInSync := status == model.HostInSync || x.report.End == nil
		if text := dueFinding(x.due[r.Host]); text != "" && mayBeInSync {
			hostsByText[text] = append(hostsByText[text], r.Host)
		}
	}

	for text, hosts := range hostsByText {
		var err error
		if x.results == nil { // the run was killed
			err = x.setStatus(ctx, x.run, hosts, model.HostFailed, text)
		} else {
			err = x.replaceResults(ctx, hosts, model.HostFailed, text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dueFinding names the handlers of a state, which may be nil. It is "" if there are none.
func dueFinding(state *record.Due) string {
	if state == nil {
		return ""
	}

	var handlers []string
	for _, f := range state.FollowUps {
		handlers = append(handlers, f.Handlers...)
	}
	if len(handlers) == 0 {
		return ""
	}
	slices.Sort(handlers)
	return clipped("These handlers are due until a user runs the job: "+strings.Join(slices.Compact(handlers), ", "), maxTitle)
}

// replaceResults gives hosts of the run another status, with a finding that explains it.
func (x *indexer) replaceResults(ctx context.Context, hosts []string, status model.HostStatus, text string) error {
	var members []int
	for _, host := range hosts {
		members = append(members, int(x.hosts[host]))
	}
	row := &store.Finding{Task: text, State: record.StateFailed, Members: record.Ranges(members)}
	if err := x.tx.AddFinding(ctx, x.run, row, len(members)); err != nil {
		return err
	}

	for _, host := range hosts {
		x.results[host] = &store.HostJob{Job: x.run.JobID, Host: x.hosts[host], Status: status, Started: x.run.Started, Run: x.run.ID, Finding: row.ID}
	}
	return nil
}

package runindex

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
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
	return h.dueHandlers(ctx, project, job, hosts, isLimited(r), r.Begun)
}

// maxDueHandlers bounds the names in an event.
const maxDueHandlers = 10

// noteDue notes the due handlers of the hosts that have no failed task to show.
func (x *indexer) noteDue(context.Context) error {
	if _, job := x.serverJob(); job == "" {
		return nil
	}

	for host, due := range x.due {
		if v := x.visits[host]; due == nil || (v != nil && v.Found == model.HostFailed) {
			continue
		}
		var handlers []string
		for _, f := range due.FollowUps {
			for _, name := range f.Handlers {
				handlers = append(handlers, clipped(name, maxTitle))
			}
		}
		slices.Sort(handlers)
		if handlers = slices.Compact(handlers); len(handlers) > 0 {
			x.addEvent(host, model.Event{Kind: model.ReasonHandlersDue, Names: handlers[:min(len(handlers), maxDueHandlers)]})
		}
	}
	return nil
}

package task

import (
	"context"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/engine/watch"
	"volant/controller/link/fleet"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// noteManaged tells the tracker what an item whose action ran manages, and how its host was reached.
func (it *item) noteManaged(ctx context.Context, tracker *watch.Tracker, res *value.Dict, status events.Status) {
	h, own := it.host, it.targetName() == it.Host
	if status == events.Unreachable {
		if own {
			tracker.Lost(it.Host)
		}
		return
	}
	m := &watch.Item{Module: it.resolved, Args: it.args.Dict, Result: res, Files: h.destinations, NoLog: it.keywords.noLog || it.hidesNames(it.out.Mark)}
	mayHideChange := !it.keywords.check && it.Task.Keywords.Has(playbook.ChangedWhen)
	if !h.firstSent.IsZero() && !mayHideChange {
		m.Age = time.Since(h.firstSent)
	}
	switch t := h.target; {
	case !own:
		m.Elsewhere = "the task is delegated to another host"
	case t == nil:
	case t.Local:
		m.Elsewhere = "the task runs on the controller"
	default:
		m.User = t.Fleet.SSH.User
		if t.Become != nil {
			m.User = t.Become.User
		}
		if link, ok := h.transport.(fleet.Link); ok && !h.agentless {
			tracker.Reached(it.Host, link, func() *wire.Become {
				if root, err := it.reached(ctx).RootTarget(ctx); err == nil {
					return root.Become
				}
				return nil
			})
		}
	}
	if readOnly, _ := compile.ReadOnly(&playbook.Task{Resolved: it.resolved}); readOnly || strings.HasPrefix(it.resolved, "volant.fleet.") {
		return
	}
	m.Task, m.Facts = it.trackedTask().Name, h.Facts()
	m.Acted = !it.keywords.check && (IsChanged(res) || status == events.Failed || alwaysChanged[actions.Short(it.resolved)])
	tracker.Note(it.Host, m)
}

// Manages implements actions.WatchedHost.
func (h *managedHost) Manages(path string) {
	if h.planned != nil {
		h.planned.Destinations = append(h.planned.Destinations, path)
	}
	if h.runner.opt.Managed != nil {
		h.destinations = append(h.destinations, path)
	}
}

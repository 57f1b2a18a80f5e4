package undo

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"volant/actions"
	"volant/controller/events"
	"volant/controller/record"
	"volant/controller/run"
	"volant/internal/py/value"
	"volant/wire"
)

// noteSites notes the working web sites if there are several hosts. The undo of one can
// break a site of another before or after that host's own check.
func (u *undoing) noteSites(ctx context.Context, names []string) {
	if u.opt.Request.Check || u.opt.SkipHTTPCheck || u.plan.IsRevert() {
		return
	}

	present := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return u.departed[name] || (u.added[name] && u.plan.hosts[name].listed)
	})
	if len(present) > 1 {
		u.sites = u.askSites(ctx, present)
	}
}

// checkSites adds the noted sites that fail after the last batch to the results of their hosts.
func (u *undoing) checkSites(ctx context.Context) {
	stops := func(it wire.UndoItem) bool { return it.Action == wire.UndoStopped }
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(u.sites)), func(name string) bool {
		done := u.results[name]
		mayBeMeant := done.Exact() && slices.ContainsFunc(done.Items, stops)
		return done.Offline || mayBeMeant
	})
	for name, failing := range u.askSites(ctx, names) {
		addFailingSites(u.results[name], failing)
	}
}

// addFailingSites replaces what the host's own check has reported of the same sites, unless that
// check failed the host.
func addFailingSites(done *record.Undone, failing []wire.UndoItem) {
	for _, site := range failing {
		done.Items = slices.DeleteFunc(done.Items, func(it wire.UndoItem) bool {
			return it.Change == site.Change && it.Status == site.Status
		})
		done.Items = append(done.Items, site)
	}
	if done.Exact() {
		done.State = record.HostPartlyUndone
	}
	done.Classify()
}

// askSites sends wire.UndoSites to some hosts in a task without callbacks, and returns the
// replies that have items. A host that cannot be asked is like a site that gives no answer.
func (u *undoing) askSites(ctx context.Context, names []string) map[string][]wire.UndoItem {
	if len(names) == 0 || ctx.Err() != nil {
		return nil
	}

	opt := *u.opt
	opt.Request.Check = true
	found := map[string][]wire.UndoItem{}
	var p plays
	action := func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		h := u.newHostUndo(u.plan.hosts[r.Hostname], &opt, asker(r, &p))
		if items := h.askSites(ctx, u.sites[r.Hostname]); len(items) > 0 {
			u.mu.Lock()
			defer u.mu.Unlock()
			found[r.Hostname] = items
		}
		return value.DictOf("changed", false), nil
	}
	opt.Request.Task = &run.Task{Module: wire.UndoModule, Pattern: "all", Dir: u.plan.PlaybookDir(), Action: action, Batches: [][]string{names}}

	var err error
	if p.prepared, err = u.project.PrepareTask(ctx, nil, opt.Request); err != nil {
		return nil // the undo's own task fails for the same reason
	}
	defer p.prepared.Close()
	_, _ = p.prepared.RunTask(ctx, func(*events.Bus) error { return nil }) // as above
	return found
}

// askSites prefers root's store, which sees the ports of all users.
func (u *hostUndo) askSites(ctx context.Context, worked []wire.UndoItem) []wire.UndoItem {
	if u.list(ctx) != nil || len(u.stores) == 0 {
		return nil
	}

	req := wire.UndoRequest{Op: wire.UndoSites}
	for _, it := range worked {
		req.Previewed = append(req.Previewed, it.Change)
	}
	reply, err := u.send(ctx, slices.MinFunc(u.stores, func(a, b *store) int { return cmp.Compare(a.uid, b.uid) }), req)
	if err != nil {
		return nil
	}
	return reply.Items
}

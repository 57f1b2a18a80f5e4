package undo

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// undoer serves one request to undo a run.
type undoer struct {
	store   *Store
	h       *history
	req     *wire.UndoRequest
	opt     Options
	kinds   kinds
	chains  map[subject][]*entry // the changes of each resource, in order
	preview preview

	recorder  *Recorder // of the step that is being undone
	diffBytes int
	items     []wire.UndoItem
	changes   wire.Changes
}

func newUndoer(s *Store, h *history, req *wire.UndoRequest, opt Options) *undoer {
	u := &undoer{store: s, h: h, req: req, opt: opt, chains: map[subject][]*entry{}}
	for _, step := range h.steps {
		for _, e := range step.entries {
			u.chains[e.subject()] = append(u.chains[e.subject()], e)
		}
	}
	if opt.Check {
		u.preview = newPreview(req.Previewed)
	}
	return u
}

// restore undoes the selected steps, the latest first. A preview also goes through the later
// ones, which a real undo has restored by now.
func (u *undoer) restore(ctx context.Context) {
	for _, s := range slices.Backward(u.h.steps) {
		later := u.req.To != 0 && s.time > u.req.To
		if s.time < u.req.From || later && !u.opt.Check {
			continue
		}
		reported, diffBytes := len(u.items), u.diffBytes
		u.recorded(ctx, slices.ContainsFunc(s.entries, u.private), func() { u.restoreStep(ctx, s) })
		if later {
			u.items, u.diffBytes = u.items[:reported], diffBytes
		}
	}
}

// recorded records what f changes as one sub-task.
func (u *undoer) recorded(ctx context.Context, private bool, f func()) {
	if u.recorder = nil; u.opt.Scope != nil && !u.opt.Check {
		scope := *u.opt.Scope
		scope.Private = scope.Private || private
		u.recorder = &Recorder{store: u.store, session: u.opt.Session, scope: &scope, module: wire.UndoModule}
	}
	defer func() {
		if c := u.recorder.End(ctx); c != nil {
			for i := 0; u.recorder.scope.Private && i < len(c.List); i++ { // the undo's own task has no no_log
				c.List[i] = c.List[i].Unnamed()
			}
			u.changes.List, u.changes.Omitted = append(u.changes.List, c.List...), u.changes.Omitted+c.Omitted
			u.changes.StoreBytes = cmp.Or(c.StoreBytes, u.changes.StoreBytes)
		}
	}()
	f()
}

func (u *undoer) describe(ctx context.Context, c resource.Change) {
	if u.recorder != nil {
		u.recorder.Describe(ctx, c)
	}
}

func (u *undoer) restoreStep(ctx context.Context, s *step) {
	list := undoOrder(s.entries)
	for len(list) > 0 && ctx.Err() == nil {
		n := 1
		if _, ok := u.kinds.of(list[0]).(resource.Batch); ok {
			for n < len(list) && list[n].Kind == list[0].Kind {
				n++
			}
		}
		u.restoreEntries(ctx, list[:n])
		list = list[n:]
	}
}

// undoOrder returns the entries of a step backward. Among adjacent files, new ones are removed
// from the leaves up, and then the others are restored from the root down. What packages did comes
// last, when they have been purged.
func undoOrder(entries []*entry) []*entry {
	var list, packaged []*entry
	for _, e := range slices.Backward(entries) {
		if e.Packaged {
			packaged = append(packaged, e)
		} else if !e.repeated() && !e.stopsService() {
			list = append(list, e)
		}
	}
	rank := make(map[*entry]int, len(list))
	for start := 0; start < len(list); start++ {
		end := start
		for ; end < len(list) && list[end].Kind == wire.ChangeFile; end++ {
			e := list[end]
			if rank[e] = strings.Count(e.Name, "/"); !e.Before.Exists() || isDir(e.After) && !isDir(e.Before) {
				rank[e] = -rank[e]
			} else if !e.Metadata && files.Linked(e.Before) {
				rank[e] = math.MaxInt // its other names must have their old state
			}
		}
		// Two changes of one path keep their order.
		first := map[string]int{}
		for _, e := range list[start:end] {
			if r, ok := first[e.Name]; ok {
				rank[e] = max(rank[e], r)
			}
			first[e.Name] = rank[e]
		}
		slices.SortStableFunc(list[start:end], func(a, b *entry) int { return cmp.Compare(rank[a], rank[b]) })
		start = end
	}
	return append(list, packaged...)
}

// restoreEntries undoes one entry, or several of a resource.Batch.
func (u *undoer) restoreEntries(ctx context.Context, list []*entry) {
	var due []*entry
	var todo []resource.Restoration
	for _, e := range list {
		now, err := u.judge(ctx, e)
		if err != nil {
			u.report(e, err)
			continue
		}
		r := resource.Restoration{
			Name: e.Name, From: now, To: e.Before, Left: e.After, Content: u.h.content(e), Check: u.opt.Check, Credentials: u.credentials(e, now),
		}
		if !e.settled {
			r.Left = now
		}
		if u.opt.Check {
			r.Gone = u.preview.isGone
		}
		due, todo = append(due, e), append(todo, r)
	}
	if len(due) == 0 {
		return
	}
	first := due[0]
	diff, mode := u.diff(ctx, first, todo[0].From)
	u.prepare(ctx, first, todo[0].From)
	var errs []error
	if batch, ok := u.kinds.of(first).(resource.Batch); ok {
		errs = batch.RestoreAll(ctx, todo)
	} else {
		errs = []error{u.kinds.of(first).Restore(ctx, todo[0])}
	}
	for i, e := range due {
		if item := u.report(e, errs[i]); errs[i] == nil {
			item.Diff, item.Mode = diff, mode
			u.preview.restored(e, todo[i].From)
		} else if errors.Is(errs[i], resource.ErrNotReversed) && e.Kind == wire.ChangeFile && isRegular(todo[i].From) {
			u.preview.restored(e, todo[i].From) // except for revoked keys
		}
	}
}

// prepare precedes the restoration of an entry.
func (u *undoer) prepare(ctx context.Context, e *entry, now resource.State) {
	switch {
	case u.opt.Check:
		return
	case e.Kind == wire.ChangePackage: // observation finds the packages and their files
		u.describe(ctx, resource.Tool(wire.UndoModule))
		return
	}
	if u.recorder != nil {
		u.recorder.scope.NoDiff = u.hidesDiff(e)
	}
	c := resource.Change{Kind: e.Kind, Name: e.Name, Keys: e.Keys}
	c.Metadata = e.Metadata && isRegular(e.Before) && isRegular(now)
	u.describe(ctx, c)
}

// report adds the item of an entry.
func (u *undoer) report(e *entry, err error) *wire.UndoItem {
	item := wire.UndoItem{Change: e.change(), Task: clip(e.Task), Status: wire.UndoRestored, Private: e.Private}
	reason := func(class error) string { return clip(strings.TrimPrefix(err.Error(), class.Error()+": ")) }
	switch {
	case err == nil:
	case errors.Is(err, errUnchanged):
		item.Status = wire.UndoUnchanged
	case errors.Is(err, resource.ErrConflict):
		item.Status, item.Reason = wire.UndoConflict, reason(resource.ErrConflict)
	case errors.Is(err, resource.ErrNotReversed):
		item.Status, item.Reason = wire.UndoNotReversed, reason(resource.ErrNotReversed)
	default:
		item.Status, item.Reason = wire.UndoFailed, clip(err.Error())
	}
	u.items = append(u.items, item)
	return &u.items[len(u.items)-1]
}

package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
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

	recorder     *Recorder // of the step that is being undone
	unitsChanged bool      // systemd has not read the restored unit files
	diffBytes    int
	items        []wire.UndoItem
	changes      wire.Changes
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
		} else if !e.repeated() {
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
			Name: e.Name, From: now, To: e.Before, Left: e.After, Content: u.h.content(e), Check: u.opt.Check, Credentials: u.req.Credentials,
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
			u.unitsChanged = u.unitsChanged || isUnitFile(e)
			u.preview.restored(e, todo[i].From)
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
	case e.Kind == wire.ChangeUnit && u.unitsChanged:
		reload := daemonReload()
		_ = u.kinds.of(reload).Restore(ctx, resource.Restoration{Name: reload.Name}) // finish repeats and reports it
		u.unitsChanged = false
	}
	c := resource.Change{Kind: e.Kind, Name: e.Name, Keys: e.Keys}
	c.Metadata = e.Metadata && isRegular(e.Before) && isRegular(now)
	u.describe(ctx, c)
}

// errUnchanged is the result for a change that needs no undoing.
var errUnchanged = errors.New("unchanged")

func conflict(why string) error    { return fmt.Errorf("%w: %s", resource.ErrConflict, why) }
func notReversed(why string) error { return fmt.Errorf("%w: %s", resource.ErrNotReversed, why) }

// judge returns the present state of an entry that is to be restored, or else why it is not.
func (u *undoer) judge(ctx context.Context, e *entry) (now resource.State, err error) {
	if u.kinds.of(e) == nil {
		return now, notReversed(cmp.Or(e.Note, "the agent cannot restore it"))
	}
	if e.Reversal == wire.ReversalNone {
		if e.Packaged && u.purged(ctx, e) {
			return now, errUnchanged
		}
		return now, notReversed(e.Note)
	}
	if now, err = u.current(ctx, e); err != nil {
		return now, err
	}
	left := e.settled && now.Equal(e.After) || !e.settled && files.SameContent(now, e.Expected)
	// A service that the run stopped and started again has to read its restored files.
	stepwise := e.Kind == wire.ChangeUnit || e.Kind == wire.ChangeMount
	switch earlier := u.earlier(e); {
	case now.Equal(earlier[len(earlier)-1]) && (!left || !stepwise), now.Equal(e.Before):
		return now, errUnchanged
	case !now.Exists() && u.inNewDirectory(ctx, e):
		return now, errUnchanged
	case left:
	case slices.ContainsFunc(earlier, now.Equal): // an undo was interrupted there
		return now, errUnchanged
	case !e.settled:
		return now, conflict("the task did not end, so the state that it left is unknown")
	default:
		return now, conflict("it changed after the task; it is now " + cmp.Or(now.Summary, "absent"))
	}
	if e.Kind == wire.ChangePackage {
		if err := u.checkPackageFiles(ctx, e.step); err != nil {
			return now, err
		}
	}
	if _, err := io.Copy(io.Discard, u.h.content(e)); err != nil {
		u.h.gap(err.Error())
		return now, err
	}
	return now, nil
}

// earlier returns the states that the run took a resource through until e, backward, as far as nobody else intervened.
func (u *undoer) earlier(e *entry) []resource.State {
	chain, states := u.chains[e.subject()], []resource.State{e.Before}
	for _, prev := range slices.Backward(chain[:slices.Index(chain, e)]) {
		if prev.Unknown || prev.settled && !prev.After.Equal(states[len(states)-1]) {
			break
		}
		states = append(states, prev.Before)
	}
	return states
}

// inNewDirectory reports whether a file was in a directory that the run created and that is gone again.
func (u *undoer) inNewDirectory(ctx context.Context, e *entry) bool {
	for dir := filepath.Dir(e.Name); e.Kind == wire.ChangeFile && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if chain := u.chains[subject{e.Kind, dir}]; len(chain) > 0 {
			if first := chain[0]; first.step.time <= e.step.time && !first.Unknown && !first.Before.Exists() {
				now, err := u.current(ctx, first)
				return err == nil && !now.Exists()
			}
		}
	}
	return false
}

// report adds the item of an entry.
func (u *undoer) report(e *entry, err error) *wire.UndoItem {
	item := wire.UndoItem{Change: e.change(), Task: clip(e.Task), Status: wire.UndoRestored}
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

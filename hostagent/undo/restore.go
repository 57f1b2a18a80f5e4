package undo

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// undoer restores the entries of a run, or with Options.Check simulates that.
type undoer struct {
	store   *Store
	h       *history
	req     *wire.UndoRequest
	opt     Options
	kinds   kinds
	chains  map[subject][]*entry // the changes of each resource, in order
	preview preview
	// enlist precedes each use of a recorder, see transaction.enlist.
	enlist      func(*Recorder) error
	puttingBack bool
	// overwrites has the resources that are restored although they have changed since the run, with
	// the evidence. overwritesAll extends that to those that change during the undo.
	overwrites    map[subject]string
	overwritesAll bool
	// haltsOnFailure says that the run's state can be put back, so nothing is restored after an
	// action has failed. halted is that action.
	haltsOnFailure bool
	halted         *failedAction
	// runtimeRules are journal.RuntimeRules.
	runtimeRules []system.FirewalldRule

	// unsynced is the directory of the latest restored files. It is synced before another kind of
	// resource or another directory changes, so that a crash cannot keep that change and lose
	// these.
	unsynced string

	recorder      *Recorder // of the step that is being undone
	diffBytes     int
	restoredFiles int
	items         []wire.UndoItem
	changes       wire.Changes
}

func newUndoer(s *Store, h *history, req *wire.UndoRequest, opt Options) *undoer {
	u := &undoer{store: s, h: h, req: req, opt: opt, chains: map[subject][]*entry{}}
	for _, step := range h.steps {
		for _, e := range step.entries {
			u.chains[e.subject()] = append(u.chains[e.subject()], e)
		}
	}
	return u
}

// restore goes through the plan's actions for the selected steps, the latest first. It carries them out unless it is a preview.
func (u *undoer) restore(ctx context.Context, p *plan, wanted func(*entry) bool) {
	defer u.syncDirectory()
	for _, s := range slices.Backward(u.h.steps) {
		onlyTimes := len(s.entries) == 0 && s.times != nil && wanted(s.times)
		if u.selected(s) && (onlyTimes || slices.ContainsFunc(s.entries, wanted)) && ctx.Err() == nil && u.halted == nil {
			u.restoreStep(ctx, p, s, wanted)
		}
	}
}

// syncDirectory waits until the restored files have their names on disk.
func (u *undoer) syncDirectory() {
	if u.unsynced != "" {
		files.SyncDirectory(u.unsynced)
		u.unsynced = ""
	}
}

// selected reports whether the request is about a step.
func (u *undoer) selected(s *step) bool {
	return u.req.Op != wire.UndoFinish && s.time >= u.req.From && (u.req.To == 0 || s.time <= u.req.To)
}

func (u *undoer) restoreStep(ctx context.Context, p *plan, s *step, wanted func(*entry) bool) {
	entries := slices.DeleteFunc(undoOrder(s.entries), func(e *entry) bool { return !wanted(e) })
	u.stopFirewalls(ctx, p, s)
	known := len(u.changes.List)
	u.recorded(ctx, slices.ContainsFunc(s.entries, u.private), func() {
		u.restoringTimes(ctx, s, func() {
			for batch := range u.batches(ctx, entries) {
				if u.halted == nil {
					u.carryOut(ctx, p, batch)
				}
			}
		})
	})
	if u.halted != nil {
		return
	}
	if slices.ContainsFunc(entries, (*entry).installs) {
		u.reportRemains(p, s, u.changes.List[known:])
	}
	u.lockAccounts(ctx, p, entries)
}

// batches yields the entries one by one, and those of a resource.Batch together.
func (u *undoer) batches(ctx context.Context, list []*entry) iter.Seq[[]*entry] {
	return func(yield func([]*entry) bool) {
		for len(list) > 0 && ctx.Err() == nil {
			n := 1
			if _, ok := u.kinds.of(list[0]).(resource.Batch); ok {
				for n < len(list) && list[n].Kind == list[0].Kind {
					n++
				}
			}
			if !yield(list[:n]) {
				return
			}
			list = list[n:]
		}
	}
}

// carryOut reports the plan's actions for a batch. Outside a preview, it first restores what the plan allows, and
// reports what happened instead.
func (u *undoer) carryOut(ctx context.Context, p *plan, batch []*entry) {
	allowed := slices.DeleteFunc(slices.Clone(batch), func(e *entry) bool { return u.opt.Check || !p.allows(e) })
	results := u.restoreEntries(ctx, allowed)
	for _, e := range batch {
		result, done := results[e]
		switch {
		case done && (acted(result.err) || errors.Is(result.err, errUnchanged) || ctx.Err() != nil):
			result.diff, result.mode = p.foreseen[e].diff, p.foreseen[e].mode
			u.report(e, result)
		case done:
			u.fail(p, e, result.err)
		case e.Packaged:
			u.reportPackaged(ctx, p, e)
		default:
			u.reportPlanned(p, e)
		}
	}
}

// failedAction is the restoration after which an undo has stopped.
type failedAction struct {
	Of     named  `cbor:"1,keyasint"`
	Reason string `cbor:"2,keyasint"`
}

// fail reports an entry that was not restored although the plan has it so.
func (u *undoer) fail(p *plan, e *entry, err error) {
	_, reason := classify(err)
	// A service may write its data or its log when it stops, which no plan foresees.
	filled := errors.Is(err, files.ErrNotEmpty) && !e.Before.Exists()
	if filled || (errors.Is(err, resource.ErrConflict) && p.belongsToService(u.chains[e.subject()])) {
		if !filled {
			reason = writtenByService
		}
		p.host.Items[p.index[e.subject()]].Add(decide.Note(reason))
		p.decide()
		u.reportKept(p, e)
		return
	}

	u.report(e, outcome{err: err}).Status = wire.UndoFailed
	if u.haltsOnFailure && u.halted == nil {
		u.halted = &failedAction{Of: named{e.Kind, e.Name}, Reason: reason}
	}
}

// recorded records what f changes as one sub-task.
func (u *undoer) recorded(ctx context.Context, private bool, f func()) {
	u.recorder = nil
	if u.opt.Scope != nil && !u.opt.Check {
		scope := *u.opt.Scope
		scope.Private = scope.Private || private
		u.recorder = &Recorder{store: u.store, session: u.opt.Session, scope: &scope, module: wire.UndoModule, putBack: u.puttingBack, undoes: u.req.Run}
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
		_ = u.enlist(u.recorder) // the change is then reported as irreversible
		u.recorder.Describe(ctx, c)
	}
}

// undoOrder returns the entries of a step backward. Among adjacent files, new ones are removed
// from the leaves up, and then the others are restored from the root down. What packages did comes
// last, when they have been removed.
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
			rank[e] = strings.Count(e.Name, "/")
			if !e.Before.Exists() || isDir(e.After) && !isDir(e.Before) {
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

// outcome is the result of restoring an entry.
type outcome struct {
	err  error
	diff wire.Dict
	mode uint32 // see wire.UndoItem
	// unsaved is why the state that was replaced is lost, if it is.
	unsaved error
	// size is that of the content that it replaces.
	size int64
}

// acted reports whether the resource was changed, or would be.
func acted(err error) bool { return err == nil || errors.Is(err, resource.ErrIncomplete) }

// restoreEntries undoes one entry, or several of a resource.Batch, if they are still as the run left them.
func (u *undoer) restoreEntries(ctx context.Context, list []*entry) map[*entry]outcome {
	results := make(map[*entry]outcome, len(list))
	var due []*entry
	var todo []resource.Restoration
	for _, e := range list {
		now, err := u.judge(ctx, e)
		if err != nil {
			results[e] = outcome{err: err}
			continue
		}
		r := resource.Restoration{Name: e.Name, From: now, To: e.Before, Left: e.After, Content: u.h.content(e), Check: u.opt.Check, Purge: u.req.Purge}
		if e.Kind == wire.ChangePackage {
			r.Preexisted = func(path string) bool { return u.preexisted(e.step, path) }
		}
		if !e.settled || (u.mayOverwrite(e) && e.Kind != wire.ChangePackage && (ofAccount(e.Kind) || !now.Equal(e.After))) {
			r.Left = now
		}
		if u.opt.Check {
			r.Gone = u.preview.isGone
		} else if e.Kind == wire.ChangeFile && !u.puttingBack && isRegular(now) {
			r.SyncLater = func(dir string) { u.unsynced = dir }
		}
		due, todo = append(due, e), append(todo, r)
	}
	if len(due) == 0 {
		return results
	}
	first := due[0]
	if todo[0].SyncLater == nil || filepath.Dir(first.Name) != u.unsynced {
		u.syncDirectory()
	}
	shown := outcome{size: savedBytes(first, todo[0].From)}
	if u.opt.Check {
		shown.diff, shown.mode = u.diff(ctx, first, todo[0].From)
	} else if shown.unsaved = u.save(ctx, first, todo[0].From); shown.unsaved != nil && u.mustSave(first, todo[0].From) {
		for _, e := range due {
			results[e] = outcome{err: cannotSave(shown.unsaved)}
		}
		return results
	}
	var errs []error
	if batch, ok := u.kinds.of(first).(resource.Batch); ok {
		errs = batch.RestoreAll(ctx, todo)
	} else {
		errs = []error{u.kinds.of(first).Restore(ctx, todo[0])}
	}
	for i, e := range due {
		shown.err = errs[i]
		results[e] = shown
		if acted(errs[i]) {
			u.preview.restored(e, todo[i].From)
			if e.Kind == wire.ChangeFile && !u.opt.Check {
				u.restoredFiles++
				system.FileRestored(ctx, e.Name)
			}
		}
	}
	return results
}

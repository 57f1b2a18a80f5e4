package undo

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// classify returns the status and the reason of an entry whose restoration ended with err.
func classify(err error) (wire.UndoStatus, string) {
	reason := func(class error) string { return clip(strings.TrimPrefix(err.Error(), class.Error()+": ")) }
	switch {
	case err == nil:
		return wire.UndoRestored, ""
	case errors.Is(err, errUnchanged):
		return wire.UndoUnchanged, ""
	case errors.Is(err, resource.ErrConflict):
		return wire.UndoConflict, reason(resource.ErrConflict)
	case errors.Is(err, resource.ErrNotReversed):
		return wire.UndoNotReversed, reason(resource.ErrNotReversed)
	}
	return wire.UndoFailed, clip(err.Error())
}

// report adds the item of an entry.
func (u *undoer) report(e *entry, result outcome) *wire.UndoItem {
	item := wire.UndoItem{Change: e.change(), Task: clip(e.Task), Private: e.Private}
	item.Status, item.Reason = classify(result.err)
	if item.Status == wire.UndoConflict { // no plan leaves such an item, so it is a surprise
		item.Status = wire.UndoFailed
	}
	if result.err == nil {
		item.Diff, item.Mode, item.Action = result.diff, result.mode, u.action(e)
	}
	if result.err == nil && result.unsaved != nil {
		item.Reason = clip("the run's state was not saved: " + result.unsaved.Error())
	}
	u.items = append(u.items, item)
	return &u.items[len(u.items)-1]
}

// action says what restoring an entry does, if its kind does not.
func (u *undoer) action(e *entry) wire.UndoAction {
	switch {
	case e.Kind == wire.ChangeUnit && system.Runs(e.Before):
		return wire.UndoStarted
	case e.Kind == wire.ChangeUnit:
		return wire.UndoStopped
	case e.Kind == wire.ChangeRestart:
		return wire.UndoRestarted
	case e.Kind == wire.ChangeReload:
		return wire.UndoReloaded
	case e.Kind == wire.ChangePackage && u.req.Purge && !e.Before.Exists():
		return wire.UndoPurged
	}
	return ""
}

// reportPlanned adds the item of an entry as the plan has it.
func (u *undoer) reportPlanned(p *plan, e *entry) {
	action, result := p.action(e), p.foreseen[e]
	switch {
	case action.Verb == decide.Keep:
		u.reportKept(p, e)
	case action.Verb == decide.Nothing && acted(result.err):
		u.report(e, outcome{err: errUnchanged})
	default:
		u.report(e, result)
	}
}

// reportKept adds the item of an entry whose resource stays.
func (u *undoer) reportKept(p *plan, e *entry) {
	action, item := p.action(e), u.report(e, outcome{err: errUnchanged})
	item.Status, item.Reason, item.Harmless = wire.UndoNotReversed, clip(action.Reason), action.Harmless
	item.Detail = action.Detail
	if p.host.Items[p.index[e.subject()]].Kept {
		item.Action = wire.UndoKept
	}
}

// reportCauses gives the items so far their causes, and the restored ones the evidence.
func (u *undoer) reportCauses(p *plan) {
	for n := range u.items {
		item := &u.items[n]
		i, ok := p.index[subject{item.Change.Kind, item.Change.Name}]
		planned := item.Status == wire.UndoRestored || item.Status == wire.UndoNotReversed
		if !ok || !planned || item.Harmless || item.Action == wire.UndoLocked || p.decided.Items[i].Cause == "" {
			continue
		}

		item.Cause = p.decided.Items[i].Cause
		// In a lockout verdict, the reason of a restored file means that it was not saved.
		reverted := p.host.Lockout && !u.opt.Check
		if item.Status == wire.UndoRestored && item.Reason == "" && !reverted {
			item.Reason = clip(p.decided.Items[i].Reason)
		}
		_, overwritten := p.sim.overwrites[subject{item.Change.Kind, item.Change.Name}]
		if overwritten && item.Status == wire.UndoRestored && item.Action == "" {
			item.Action = wire.UndoOverwritten
		}
	}
}

// trimItems removes items beyond wire.MaxChanges and returns how many. Files go first: those without a problem
// before others, and deep ones before their directories.
func trimItems(list *[]wire.UndoItem) int {
	items := *list
	excess := len(items) - wire.MaxChanges
	if excess <= 0 {
		return 0
	}
	importance := func(it *wire.UndoItem) int {
		const tier = 1 << 20
		rank := -strings.Count(it.Change.Name, "/")
		if it.Cause != "" {
			rank += 4 * tier
		}
		if !succeeded(it.Status) && !it.Harmless {
			rank += tier
		}
		if it.Change.Kind != wire.ChangeFile {
			rank += 2 * tier
		}
		return rank
	}
	order := make([]int, len(items))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(importance(&items[a]), importance(&items[b])) })
	*list = nil
	for _, i := range slices.Sorted(slices.Values(order[excess:])) {
		*list = append(*list, items[i])
	}
	return excess
}

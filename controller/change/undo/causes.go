package undo

import (
	"slices"

	"volant/controller/report/record"
	"volant/wire"
)

// knowsIrreversible reports whether the record shows a change that no store can reverse, because
// its undo data is missing. The stores decide whether that stops the host, since only they know
// whether it is healthy. It follows list.
func (u *hostUndo) knowsIrreversible() bool {
	items, _ := u.unreversed()
	u.noteGap(u.lost)
	return len(u.gaps) > 0 || slices.ContainsFunc(items, u.stops)
}

// stops reports whether an item has a cause that the options do not lift.
func (u *hostUndo) stops(it wire.UndoItem) bool {
	switch {
	case it.Cause == "", it.Action == wire.UndoKept:
		return false
	case it.Cause == wire.CauseCredential:
		return !u.opt.Credentials
	case it.Cause == wire.CauseIrreversible:
		return !u.unhealthy
	}
	return true
}

// noteUnhealthy says why an undo without an override went ahead despite an irreversible change.
func (u *hostUndo) noteUnhealthy(items []wire.UndoItem) {
	wouldStop := func(it wire.UndoItem) bool { return it.Cause == wire.CauseIrreversible && it.Action != wire.UndoKept }
	if u.unhealthy && !u.opt.Override && len(u.stores) > 0 && (u.irreversible || slices.ContainsFunc(items, wouldStop)) {
		u.note("the host was unhealthy before the undo, so changes that cannot be reversed do not stop it")
	}
}

// refuse makes out the result of a host that its stores have left alone.
func (u *hostUndo) refuse(out *record.Undone) {
	for _, gap := range u.gaps {
		out.Items = append(out.Items, wire.UndoItem{
			Change: wire.Change{Kind: wire.ChangeExternal, Name: record.UndoData, Reversal: wire.ReversalNone},
			Status: wire.UndoNotReversed, Reason: gap, Cause: wire.CauseIrreversible,
		})
	}

	out.State, out.Reason = record.HostLeftAlone, ""
	for _, cause := range record.UndoCauses {
		if slices.ContainsFunc(out.Items, func(it wire.UndoItem) bool { return it.Cause == cause && u.stops(it) }) {
			out.Causes = append(out.Causes, cause)
		}
	}
	if len(out.Causes) == 0 { // otherwise the host would count as mixed
		out.State, out.Reason = record.HostUndoFailed, "the agent refused the undo and named no cause"
	}
}

// stopsOnlyIfHealthy reports whether a host is left alone for nothing but irreversible changes.
func stopsOnlyIfHealthy(done *record.Undone) bool {
	return slices.Equal(done.Causes, []wire.UndoCause{wire.CauseIrreversible})
}

// hasOnlyEffects reports whether nothing of the run remains but the effects of commands and
// requests. Such a host is undone if it passes the verify playbook.
func hasOnlyEffects(done *record.Undone) bool {
	return done.State == record.HostPartlyUndone && !done.ChangesRemain && !done.Unverified
}

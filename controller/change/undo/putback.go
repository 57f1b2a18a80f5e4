package undo

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/wire"
	"volant/wire/multistore"
)

// enforcesSites reports whether a site that fails after the last batch has the run's state put
// back. The reversal of an undo must be able to return to a state in which a site failed.
func (u *undoing) enforcesSites() bool {
	mayBeMeant := u.plan.Command == Command || (u.anyResult(takesDown) && !u.anyResult(staysBehind))
	return !mayBeMeant && u.anyResult(needsPutBack)
}

func (u *undoing) anyResult(is func(*record.Undone) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(u.results)), is)
}

func stopsService(it wire.UndoItem) bool { return it.Action == wire.UndoStopped }

// takesDown reports whether the undo stopped a service or only removed files, as it does after the
// first deployment of an application.
func takesDown(done *record.Undone) bool {
	var removes, bringsBack bool
	for _, it := range done.Done() {
		if it.Change.Kind == wire.ChangeFile && it.Status == wire.UndoRestored {
			removes = removes || !strings.HasPrefix(it.Change.Name, "/etc/")
			bringsBack = bringsBack || it.Change.Before != ""
		}
	}
	return (removes && !bringsBack) || slices.ContainsFunc(done.Done(), stopsService)
}

// staysBehind reports whether a host keeps changes of the run, which may need those of others.
func staysBehind(done *record.Undone) bool {
	remains := func(it wire.UndoItem) bool {
		isSite := it.Change.Kind == wire.ChangeUnit && strings.Contains(it.Change.Name, "://")
		return !isSite && !record.Succeeded(it) && !record.Harmless(it) && !record.Effect(it)
	}
	if done.State == record.HostPartlyUndone && !slices.ContainsFunc(done.Items, remains) {
		return false
	}
	return done.Incomplete() && !takesDown(done)
}

// needsPutBack reports whether the undo has changed a host that has not put the run's state back.
func needsPutBack(done *record.Undone) bool {
	changed := slices.ContainsFunc(done.Done(), func(it wire.UndoItem) bool { return it.Status == wire.UndoRestored })
	reapplied := slices.ContainsFunc(done.Items, func(it wire.UndoItem) bool { return it.Action == wire.UndoReapplied })
	return changed && !reapplied
}

// putBack fails the hosts that the undo has changed, and has them put the run's state back in the
// run's order. hint says how to undo despite the cause. It reports whether any host has done so.
func (u *undoing) putBack(ctx context.Context, batches [][]string, cause, hint string) (happened bool) {
	var changed [][]string
	for _, hosts := range slices.Backward(batches) {
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return !needsPutBack(u.results[name]) })
		if len(hosts) > 0 {
			changed = append(changed, hosts)
		}
	}

	opt := *u.opt
	opt.SkipHTTPCheck = true // a site may need the later batches
	errs := u.visit(ctx, &opt, changed, func(ctx context.Context, h *hostUndo) error {
		if h.unread != nil && !h.opt.Override { // its part of the run would stay reversed
			return h.unread
		}
		if err := multistore.PutBack(ctx, h.listedStores()); err != nil {
			return err
		}

		h.note(describePutBack(cause, h.items, h.omitted))
		h.note(hint)
		u.mu.Lock()
		defer u.mu.Unlock()
		done := h.result(nil)
		done.Passed = u.results[h.name].Passed
		done.FailedBefore = u.results[h.name].FailedBefore
		done.Drained = u.results[h.name].Drained
		*u.results[h.name] = *done
		happened = true
		return nil
	})

	for name, err := range errs {
		done := u.results[name]
		done.State = record.HostUndoFailed
		done.Batch = u.batchOf[name]
		done.Unverified = false
		if err != nil {
			addReason(done, cause+", and the run's state could not be put back: "+err.Error())
		}
		done.Classify()
	}
	return happened
}

// sitesAfterPutBack combines the sites of a host that failed before the put-back and after it.
func sitesAfterPutBack(before, after []wire.UndoItem) []wire.UndoItem {
	for i := range after {
		after[i].Reason += "; it fails despite the put-back"
	}
	for _, site := range before {
		if !slices.ContainsFunc(after, func(it wire.UndoItem) bool { return it.Change == site.Change }) {
			site.Reason += "; it works again with the run's state"
			after = append(after, site)
		}
	}
	return after
}

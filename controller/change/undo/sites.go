package undo

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"volant/actions"
	"volant/controller/engine/run"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

const skipHint = "to undo it despite HTTP errors, add --skip-http-check"

// noteSites notes the working web sites if there are several hosts. The undo of one can
// break a site of another before or after that host's own check. It also notes their addresses.
func (u *undoing) noteSites(ctx context.Context, present []string) {
	if u.plan.IsRevert() {
		return
	}

	if u.opt.Request.Check || u.opt.SkipHTTPCheck {
		u.noteAddresses(ctx, present)
		return
	}

	if len(present) > 1 {
		u.sites, _ = u.askSites(ctx, present, false) // the undo itself reports such hosts
	}
}

func (u *undoing) hasNotedSites() bool { return len(u.sites) > 0 }

// checkSites asks the noted sites after the last batch. If one fails and that was not meant, it has
// the run's state put back. It adds the failures to the results.
func (u *undoing) checkSites(ctx context.Context, batches [][]string) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(u.sites)), func(name string) bool {
		done := u.results[name]
		mayBeMeant := done.State == record.HostUndone && slices.ContainsFunc(done.Items, stopsService) && !u.anyResult(staysBehind)
		return done.Offline || mayBeMeant
	})
	if len(names) == 0 {
		return
	}

	failing, unasked := u.askAndPutBack(ctx, batches, names)
	for _, name := range names {
		if len(failing[name]) > 0 {
			addFailingSites(u.results[name], failing[name])
		}
		if err := unasked[name]; err != nil {
			markUnverified(u.results[name], "its web sites could not be checked after the last batch: "+err.Error())
		}
	}
}

// askAndPutBack returns the failing sites of some hosts, and the errors. A failing site has the
// run's state put back, unless its end may be meant.
func (u *undoing) askAndPutBack(ctx context.Context, batches [][]string, names []string) (map[string][]wire.UndoItem, map[string]error) {
	enforced := u.enforcesSites()
	failing, unasked := u.askSites(ctx, names, enforced)
	if !enforced || len(failing) == 0 {
		return failing, unasked
	}

	cause := "a web site of " + slices.Min(slices.Collect(maps.Keys(failing))) + " did not work after the undo"
	if u.putBack(ctx, batches, cause, skipHint) {
		var still map[string][]wire.UndoItem
		still, unasked = u.askSites(ctx, names, false)
		for _, name := range names {
			if unasked[name] == nil {
				failing[name] = sitesAfterPutBack(failing[name], still[name])
			}
		}
	}
	return failing, unasked
}

// addReason adds why a host does not count as undone.
func addReason(done *record.Undone, reason string) {
	if done.Reason != "" {
		done.Reason += "; "
	}
	done.Reason += reason
	if done.State == record.HostUndone {
		done.State = record.HostPartlyUndone
	}
	done.Classify()
}

// markUnverified adds why a host does not count as undone, although it may have no changes left.
func markUnverified(done *record.Undone, reason string) {
	done.Classify()
	done.Unverified = true
	addReason(done, reason)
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
	if done.State == record.HostUndone {
		done.State = record.HostPartlyUndone
	}
	done.Classify()
}

// askSites sends wire.UndoSites to some hosts. It returns the replies that have items, and the
// errors. enforced says that a put-back depends on the answers.
func (u *undoing) askSites(ctx context.Context, names []string, enforced bool) (found map[string][]wire.UndoItem, unasked map[string]error) {
	opt := *u.opt
	opt.Request.Check = true
	mismatched := u.anyResult(staysBehind)
	found = map[string][]wire.UndoItem{}
	unasked = u.visit(ctx, &opt, [][]string{names}, func(ctx context.Context, h *hostUndo) error {
		h.provisional = enforced
		h.othersPending = mismatched
		items, err := h.askSites(ctx, u.sites[h.name])
		if len(items) > 0 {
			u.mu.Lock()
			defer u.mu.Unlock()
			found[h.name] = items
		}
		return err
	})
	return found, unasked
}

// visit lists the stores of some hosts and calls do for each host, in a task without callbacks. It
// returns an error for every host on which that did not succeed.
func (u *undoing) visit(ctx context.Context, opt *Options, batches [][]string, do func(context.Context, *hostUndo) error) map[string]error {
	errs := map[string]error{}
	for _, name := range slices.Concat(batches...) {
		errs[name] = errors.New("the undo stopped before that")
	}
	if len(errs) == 0 || ctx.Err() != nil {
		return errs
	}

	var p plays
	action := func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		h := u.newHostUndo(u.plan.hosts[r.Hostname], opt, asker(r, &p))
		err := h.list(ctx)
		switch {
		case err != nil:
		case len(h.stores) == 0:
			err = errors.New("the host has no undo data of the run")
		default:
			err = do(ctx, h)
		}

		u.mu.Lock()
		defer u.mu.Unlock()
		errs[r.Hostname] = err
		return value.DictOf("changed", h.aborted), nil
	}
	opt.Request.Task = &run.Task{Name: "Undo run " + u.plan.ID, Module: wire.UndoModule, Pattern: "all", Dir: u.plan.PlaybookDir(), Action: action, Batches: batches}

	var err error
	if p.prepared, err = u.project.PrepareTask(ctx, nil, opt.Request); err != nil {
		return errs
	}
	defer p.prepared.Close()
	_, _ = p.prepared.RunTask(ctx, func(*events.Bus) error { return nil }) // errs has the hosts that it missed
	return errs
}

// askSites prefers root's store, which sees the ports of all users.
func (u *hostUndo) askSites(ctx context.Context, worked []wire.UndoItem) ([]wire.UndoItem, error) {
	req := wire.UndoRequest{Op: wire.UndoSites}
	for _, it := range worked {
		req.Previewed = append(req.Previewed, it.Change)
	}
	reply, err := u.send(ctx, slices.MinFunc(u.stores, func(a, b *store) int { return cmp.Compare(a.uid, b.uid) }), req)
	if err != nil {
		return nil, err
	}
	return reply.Items, nil
}

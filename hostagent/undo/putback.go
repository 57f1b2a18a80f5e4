package undo

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// decidesAccess reports whether an entry is of the firewall, network, sshd, PAM, sudo or accounts.
func (e *entry) decidesAccess() bool {
	listsKeys := e.Kind == wire.ChangeFile && (files.ListsKeys(e.Before) || files.ListsKeys(e.After))
	return listsKeys || resource.DecidesAccess(e.Kind, e.Name)
}

// eachAttempt visits what the attempts have undone, the latest attempt first.
func (t *transaction) eachAttempt(visit func(*history)) {
	for _, log := range slices.Backward(t.Logs) {
		h, err := readHistory(t.dir, log)
		if err != nil {
			t.h.gap("the state that the undo saved cannot be read: " + err.Error())
			continue
		}

		_ = h.decrypt(t.Keys) // the journal has only valid keys
		for _, s := range h.steps {
			s.entries = slices.DeleteFunc(s.entries, func(e *entry) bool { return e.PutBack })
		}
		visit(h)
		h.close()
	}
}

// putBack undoes what the attempts did to the run's steps between two times. Zero is no bound.
// It reports nothing: abort examines the host.
func (t *transaction) putBack(ctx context.Context, from, to int64) {
	ctx, cancel := outlast(ctx)
	defer cancel()

	t.puttingBack = true
	t.eachAttempt(func(h *history) {
		u := newUndoer(t.store, h, &wire.UndoRequest{Run: t.req.Run}, t.opt)
		u.puttingBack = true
		u.enlist = t.enlist
		u.changes = t.changes
		present := t.opt.Scope != nil && h.contents.log == logName(t.opt.Scope.Run, t.opt.Scope.Host)
		homes := removedHomes(h)
		skipped := func(e *entry) bool {
			selected := e.Intent == nil || (e.Intent.Step >= from && (to == 0 || e.Intent.Step <= to))
			return !selected || !mayComeBack(e, homes)
		}

		for _, s := range slices.Backward(h.steps) {
			if s.times != nil && (s.times.PutBack || skipped(s.times)) {
				continue
			}

			restore := func() {
				for batch := range u.batches(ctx, slices.DeleteFunc(undoOrder(s.entries), skipped)) {
					results := u.restoreEntries(ctx, batch)
					if e := batch[0]; present && errors.Is(results[e].err, errEdited) {
						u.replaceRewritten(ctx, e)
					}
				}
			}
			u.recorded(ctx, slices.ContainsFunc(s.entries, u.private), func() { u.restoringTimes(ctx, s, restore) })
		}
		t.changes = u.changes
	})
}

// replaceRewritten puts back a file that has changed during the check, as when a service creates an
// empty one in place of its data. What it replaces has to be saved.
func (u *undoer) replaceRewritten(ctx context.Context, e *entry) {
	now, err := u.current(ctx, e)
	if err != nil || e.Kind != wire.ChangeFile || e.Metadata || !isRegular(e.Before) || !isRegular(now) {
		return
	}

	e.After = now
	u.puttingBack = false
	u.restoreEntries(ctx, []*entry{e})
	u.syncDirectory()
	u.puttingBack = true
}

// removedHomes returns the home directories and mailboxes of the users that an attempt removed.
func removedHomes(h *history) (paths []string) {
	for _, s := range h.steps {
		for _, e := range s.entries {
			if e.Kind != wire.ChangeUser || e.After.Exists() {
				continue
			}

			paths = append(paths, files.Resolve("/var/spool/mail/"+e.Name))
			home := filepath.Clean(system.IdentityOf(e.Before).Home)
			if slices.ContainsFunc(s.entries, func(f *entry) bool { return f.Name == home }) {
				paths = append(paths, home)
			}
		}
	}
	return paths
}

func mayComeBack(e *entry, removedHomes []string) bool {
	if slices.ContainsFunc(removedHomes, func(home string) bool { return within(e.Name, home) }) {
		return false
	}

	removedDirectory := e.Kind == wire.ChangeFile && isDir(e.Before) && !e.After.Exists()
	return removedDirectory || !e.decidesAccess()
}

// abort follows the put-back of all stores. It restarts and checks the services, reports what is in
// place now, and ends the undo.
func (t *transaction) abort(ctx context.Context) {
	ctx, cancel := outlast(ctx)
	defer cancel()

	t.puttingBack = true
	worked := slices.DeleteFunc(slices.Clone(t.Expected), func(s baseline.Expected) bool {
		return !s.Worked || (isAccessService(s.Name) && t.does(s.Name, verbStop))
	})
	if t.Halted != nil && len(t.Adopted) == 0 { // no service has loaded a restored file yet
		t.Actions = slices.DeleteFunc(t.Actions, serviceAction.loads)
	}
	down := t.restartAsBefore(ctx, worked)
	retried := map[string]bool{}
	for {
		worked = slices.DeleteFunc(worked, func(s baseline.Expected) bool { return failureOf(down, s.Name) != nil })
		more := t.watch(ctx, worked, nil) // it returns at the first failure
		if len(more) == 0 || failureOf(down, more[0].Name) != nil {
			break
		}

		for _, f := range more {
			// A process that is older than the run may not survive a reload of the run's files.
			retry := t.does(f.Name, verbReload) && !retried[f.Name]
			retried[f.Name] = true
			if !retry || t.act(ctx, serviceAction{Name: f.Name, Verb: verbRestart}) != nil {
				down = append(down, f)
			}
		}
	}

	down = append(down, t.brokenSites(ctx)...)
	t.reportState(ctx)
	for _, f := range t.Failures {
		reason := t.describeFailure(f)
		ofAccess := isAccessService(f.Name) // its files were not put back
		switch still := failureOf(down, f.Name); {
		case still != nil && ofAccess:
			reason += "; at another attempt, " + still.Reason + " too"
		case still != nil:
			reason += "; with the run's state, " + still.Reason + " too"
		case f.Worked && ofAccess:
			reason += "; it runs again"
		case f.Worked:
			reason += "; it runs again with the run's state"
		}
		t.reportFailure(f.Name, reason)
	}
	for _, f := range down {
		if failureOf(t.Failures, f.Name) == nil {
			t.reportFailure(f.Name, f.Reason+" after the run's state was put back")
		}
	}

	// The services of an earlier undo have not been examined.
	for _, s := range t.Unresolved.Down {
		down = append(down, baseline.Failure{Name: s.Name})
	}
	t.noteDown(down)
	t.reply.Aborted = true
	t.close()
}

func failureOf(failures []baseline.Failure, name string) *baseline.Failure {
	if i := slices.IndexFunc(failures, func(f baseline.Failure) bool { return f.Name == name }); i >= 0 {
		return &failures[i]
	}
	return nil
}

// restartAsBefore starts the services that worked, and has them load the run's files again. It
// returns those for which that failed.
func (t *transaction) restartAsBefore(ctx context.Context, worked []baseline.Expected) (failures []baseline.Failure) {
	system.ReloadManagers(ctx)

	// What the undo stopped comes first, since the others may need it.
	var stopped, loaded, others []serviceAction
	for _, a := range t.Actions {
		switch {
		case !slices.ContainsFunc(worked, func(s baseline.Expected) bool { return s.Name == a.Name }):
		case a.loads():
			loaded = append(loaded, a)
		default:
			stopped = append(stopped, serviceAction{Name: a.Name, Verb: verbStart})
		}
	}

	now, _, _ := baseline.Reader(worked)(ctx) // after an error, all are started
	for _, s := range worked {
		status := baseline.Find(now, s.Name)
		condition := status.Condition
		idle := (s.OnDemand && condition == system.ServiceStopped) || (s.MayEnd() && status.HasEnded())
		switch {
		case s.Unmanaged, idle, t.does(s.Name, verbRestart, verbReload):
		case condition != system.ServiceUp && t.endedUnrelated(ctx, &s):
		case failureOf(t.Failures, s.Name) != nil:
			others = append(others, serviceAction{Name: s.Name, Verb: verbRestart})
		case condition != system.ServiceUp:
			others = append(others, serviceAction{Name: s.Name, Verb: verbStart})
		}
	}

	fails := func(a serviceAction) error {
		err := t.act(ctx, a)
		if status, _ := classify(err); status != wire.UndoFailed {
			return nil
		}
		return err
	}

	// The order in which they need each other is unknown, so those that fail get a second try.
	failed := slices.DeleteFunc(slices.Concat(stopped, loaded, others), func(a serviceAction) bool { return fails(a) == nil })
	for _, a := range failed {
		if err := fails(a); err != nil && failureOf(failures, a.Name) == nil {
			failures = append(failures, baseline.Failure{Name: a.Name, Reason: "it failed (" + err.Error() + ")", Worked: true})
		}
	}
	return append(failures, t.repeatHandlers(ctx)...)
}

// repeatHandlers runs the command handlers again, if the undo did.
func (t *transaction) repeatHandlers(ctx context.Context) (failures []baseline.Failure) {
	done := map[string]bool{}
	for _, s := range t.h.steps {
		for _, e := range s.entries {
			if !t.req.Handlers || len(e.Command) == 0 || done[string(e.Command)] {
				continue
			}

			done[string(e.Command)] = true
			t.recorded(ctx, e.Private, func() {
				if err := t.runHandler(ctx, e); err != nil {
					failures = append(failures, baseline.Failure{Name: e.Name, Reason: err.Error()})
				}
			})
		}
	}
	return failures
}

// reportState replaces the items by what a new examination of the host finds.
func (t *transaction) reportState(ctx context.Context) {
	whole := *t.req
	whole.From = 0
	whole.To = 0
	t.req = &whole
	p := newPlan(ctx, t.undoer, t.dir, t.log, t.options(true))

	// Sudo rules waited only because the requests needed them.
	t.items = nil
	isRule := func(e *entry) bool { return t.req.Stores > 1 && !e.Packaged && decide.IsSudoFile(e.Name) }
	t.restore(ctx, p, isRule)

	undone := map[subject]bool{}
	t.eachAttempt(func(h *history) {
		for _, s := range h.steps {
			for _, e := range s.entries {
				undone[e.subject()] = true
			}
		}
	})

	for _, s := range slices.Backward(t.h.steps) {
		for _, e := range slices.Backward(s.entries) {
			if !e.repeated() && !isRule(e) {
				t.reportAfterPutBack(p, e, undone[e.subject()])
			}
		}
	}
	p.due.record(dueForAccess(p.restarts))
}

func (t *transaction) reportAfterPutBack(p *plan, e *entry, undone bool) {
	why := "a service failed after the undo"
	if t.Halted != nil {
		why = "a part of the undo failed"
	}
	switch action := p.action(e); {
	case t.Halted != nil && t.Halted.Of == named{e.Kind, e.Name}:
		t.report(e, outcome{err: errors.New(t.Halted.Reason)})
	case e.Packaged:
		t.report(e, outcome{err: notReversed(leftoverReason(e, true, false, false))}).Harmless = true
	case action.Verb == decide.Keep:
		t.reportKept(p, e)
	case action.Verb == decide.Restore && undone:
		t.report(e, outcome{err: notReversed(why + ", so it was applied again")}).Action = wire.UndoReapplied
	case action.Verb == decide.Restore:
		t.report(e, outcome{err: notReversed("it stays, because " + why)})
	case undone && e.decidesAccess():
		t.report(e, outcome{}).Reason = "changes of access are never put back"
	case undone && e.Kind != wire.ChangeUnit:
		t.report(e, outcome{}).Reason = "it was not put back"
	default:
		t.report(e, outcome{err: errUnchanged})
	}
}

package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/wire"
)

// transaction serves one request of an undo. The undo begins, restores, restarts and checks. Then
// it either commits, or puts the run's state back and aborts. An attempt that finds the journal of
// an interrupted one takes the same steps from the beginning.
type transaction struct {
	*undoer
	journal

	dir   *directory
	log   string   // of the undone run
	key   *dataKey // seals the journal; nil if there is to be none
	reply *wire.UndoReply

	plan     *plan
	services *services
}

func (t *transaction) serve(ctx context.Context) error {
	req := t.req
	if req.Op == wire.UndoRestore && req.Stores < 1 {
		return errors.New("the request does not say how many stores take part; upgrade Volant on the controller")
	}
	whole := t.isWhole()
	if n := len(t.h.steps); n > 0 && req.Stores > 0 {
		t.key = t.h.keys[t.h.steps[n-1].id.key]
	}
	if req.Op == wire.UndoReopen {
		return t.reopen()
	}
	open := t.load()

	switch req.Op {
	case wire.UndoSites:
		t.surveySites(ctx)
		return nil
	case wire.UndoCheck:
		t.check(ctx)
		_ = t.write() // without it, only the reasons are lost
		return nil
	case wire.UndoPutBack:
		t.putBack(ctx, req.From, req.To)
		return nil
	case wire.UndoAbort:
		t.abort(ctx)
		return nil
	default:
	}

	if err := t.makePlan(ctx, open); err != nil {
		return err
	}
	if t.opt.AccessOnly {
		t.restoreAccess(ctx)
		return nil
	}
	t.reply.LeftAlone = t.plan.decided.LeftAlone || req.LeftAlone
	if t.reply.LeftAlone || (req.Op == wire.UndoPlan && !req.Planned) { // there, the stores have yet to agree
		t.opt.Check = true
	}
	defer func() {
		if !t.reply.Aborted {
			t.reportCauses(t.plan)
		}
	}()
	if whole || req.Op == wire.UndoPlan || t.opt.Check || !open {
		if err := t.begin(ctx, open); err != nil {
			return err
		}
	}
	if req.Op == wire.UndoCommit {
		return t.commit(ctx)
	}

	if err := t.apply(ctx); err != nil {
		return err
	}
	switch {
	case ctx.Err() != nil, req.Op == wire.UndoPlan:
	case t.key == nil:
		t.close()
	case whole:
		return t.conclude(ctx)
	}
	return nil
}

// isWhole reports whether the request is the whole undo of the host, or the whole preview of a
// store.
func (t *transaction) isWhole() bool {
	return t.req.Op == wire.UndoRestore && t.req.Finish && (t.req.Stores == 1 || t.req.LeftAlone)
}

// options returns what lifts the causes of this request. open says that an attempt has begun.
func (t *transaction) options(open bool) decide.Options {
	req := t.req
	agreed := req.Planned && req.Stores > 1 && !req.LeftAlone
	return decide.Options{
		Override: req.Override || t.opt.AccessOnly, Credentials: req.Credentials || req.Lockout, Unhealthy: req.Unhealthy,
		Lockout: req.Lockout, Begun: open || agreed,
	}
}

func (t *transaction) makePlan(ctx context.Context, open bool) error {
	if open { // half an override would be a state that nobody asked for
		continued := *t.req
		continued.Override = continued.Override || t.Override
		continued.Kept = slices.Compact(slices.Sorted(slices.Values(slices.Concat(continued.Kept, t.Kept))))
		t.req = &continued
	}
	p := newPlan(ctx, t.undoer, t.dir, t.log, t.options(open))
	t.plan = p
	t.overwrites, t.overwritesAll = p.sim.overwrites, p.host.Override || p.host.Lockout
	t.addUnsaved()

	var err error
	t.services, err = t.readServices(ctx)
	if err != nil && !t.req.Lockout {
		return fmt.Errorf("reading the state of the services: %w", err)
	}
	t.services.refreshPHP(ctx)
	if !t.req.Lockout {
		t.services.leaveRunningReleases(ctx, mayControl)
		t.services.addPendingEdits(ctx)
		addFlushedRules(ctx, p)
		t.services.addBusyUsers(ctx, t.Actions)
	}
	if t.healthMatters() && t.isUnhealthy(ctx) {
		p.host.Unhealthy, t.reply.Unhealthy = true, true
	}
	p.decide()
	return context.Cause(ctx)
}

// begin starts an attempt. Only the first one notes which services work.
func (t *transaction) begin(ctx context.Context, open bool) error {
	if t.key == nil {
		return nil
	}

	t.Failures, t.Halted = nil, nil
	t.Override, t.Kept = t.req.Override, t.req.Kept
	actions, down := t.services.actions(ctx)
	for _, a := range actions {
		if !slices.Contains(t.Actions, a) {
			t.Actions = append(t.Actions, a)
		}
	}
	t.Unresolved.dropReloaded(ctx, t.Actions)
	t.Actions = append(t.Actions, t.Unresolved.outstanding(t.services.list, t.Actions)...)
	for s := range removalsOf(t.plan).deferred() {
		t.Deferred = append(t.Deferred, named{s.kind, s.name})
	}
	if t.opt.Check {
		t.foresee(down)
		return nil
	}

	if !open {
		t.Expected = t.expected(ctx, down)
		t.NewPorts = readNewPorts(t)
		t.Sites = t.readSites(ctx)
		t.Reloaded = t.reloaded()
		t.RuntimeRules = readRuntimeRules(ctx, t.plan)
	}
	if err := errors.Join(context.Cause(ctx), t.write()); err != nil {
		return err
	}
	_ = t.dir.pinOpen(t.log) // each request also protects it
	t.adopt(ctx)
	return nil
}

// apply restores the selected steps and restarts the services, as far as the request asks for that.
func (t *transaction) apply(ctx context.Context) error {
	p := t.plan
	if !t.opt.Check {
		p.due.record(p.dueRestarts())
	}
	if t.req.Op == wire.UndoPlan {
		t.opt.Check = true
		t.restore(ctx, p, func(*entry) bool { return true })
		t.finish(ctx, p)
		return nil
	}

	t.runtimeRules = t.RuntimeRules
	waits := t.waits()
	t.stopPackagedServices(ctx)
	t.haltsOnFailure = t.key != nil && !t.req.Lockout && !t.Committed
	t.restore(ctx, p, func(e *entry) bool { return !waits(e) })
	t.haltsOnFailure = false
	if t.halted != nil {
		t.Halted, t.halted = t.halted, nil
		t.reply.Broken = true
		_ = t.write() // without it, only the reason is lost
		return nil
	}
	if t.req.Op == wire.UndoRestore && !t.req.Finish {
		return nil
	}

	t.stopActivated(ctx)
	t.finish(ctx, p)
	for _, a := range t.Actions {
		if a.Added && a.Verb != verbStop && ctx.Err() == nil {
			t.reportAction(a, t.act(ctx, a))
		}
	}
	if err := t.startDependents(ctx); err != nil {
		return err
	}
	t.retryStarts(ctx)
	if err := t.restartAfterReloads(ctx); err != nil {
		return err
	}
	if t.noteFailedRestarts() && !t.isWhole() {
		return t.write()
	}
	return nil
}

// conclude ends the undo of a host with one store. A controller that is gone does not interrupt
// the check, since a service may be down.
func (t *transaction) conclude(ctx context.Context) error {
	lasting, cancel := outlast(ctx)
	defer cancel()

	if t.Halted == nil {
		t.check(lasting)
	}
	if !t.reply.Broken {
		return t.commit(ctx)
	}
	t.putBack(ctx, 0, 0)
	t.abort(ctx)
	return nil
}

// outlast returns a context that does not end with the request.
func outlast(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), 3*endWithin)
}

// commit restores what had to wait for the check, and ends the undo.
func (t *transaction) commit(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	last := removalsOf(t.plan)
	removes := !t.opt.Check && !t.req.Lockout && len(last.removedPackages())+len(last.regroupedUsers()) > 0
	if removes {
		t.Committed = true
		if err := t.write(); err != nil {
			return err
		}
	}

	t.restore(ctx, t.plan, t.waits())
	if !t.opt.Check {
		markRestoredReleases(t.plan)
	}
	if removes {
		t.checkAfterRemoval(ctx)
	}
	t.checkUnresolved(ctx)
	t.reportDifferences(ctx)
	t.checkFinished(ctx)
	t.reportSites(ctx)
	t.noteOutstanding(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	for _, f := range t.Failures {
		t.reportFailure(f.Name, t.describeFailure(f))
	}
	t.reply.Ports = closedPorts(t)
	t.noteDown(t.Failures)
	if t.req.Provisional && t.opt.Scope != nil {
		t.EndedBy = t.opt.Scope.Run
	}
	t.close()
	return nil
}

func (t *transaction) describeFailure(f baseline.Failure) string {
	if f.Worked {
		return f.Reason + " after the undo"
	}
	if t.services.repaired(baseline.Find(t.services.list, f.Name)) {
		return "it is down again, as it was before the undo that this one reverses"
	}
	if t.leftDown(f.Name) {
		return "it has not worked since an earlier undo of this run: " + f.Reason
	}
	if f.Stopped {
		return "it ran before the run and is still down"
	}
	return "it ran before the run and is still down: " + f.Reason
}

package task

import (
	"cmp"
	"context"
	"errors"
	"time"

	"volant/controller/change"
	"volant/controller/change/lockout"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/wire"
)

// needsGuard reports whether --revert-on-lockout applies to the item. It does not to a task that a
// remote host runs on the controller, such as waiting for a port.
func (it *item) needsGuard(ctx context.Context) bool {
	return it.runner.opt.Lockout.On() && !it.keywords.check && !it.helpsRemoteHost(ctx)
}

// helpsRemoteHost reports whether a remote host runs the item on the controller.
func (it *item) helpsRemoteHost(ctx context.Context) bool {
	return (it.delegate != "" || it.Task.Keywords.Has(playbook.Connection)) && it.reached(ctx).Local(ctx)
}

// admit waits for the guards of other runs, reports the host's earlier reverts, and arms it if the run
// asks for that. h is connected.
func (h *managedHost) admit(ctx context.Context, task *wire.Task) error {
	keeper := h.runner.opt.Lockout
	link, linked := h.transport.(fleet.Link)
	if linked && h.sent == 1 && (!h.target.Local || !h.helpsRemoteHost(ctx)) {
		if err := keeper.Before(ctx, h.targetName(), link, h.rootLogin(ctx)); err != nil {
			return err
		}
	}
	if task.Check || h.scratch || !h.needsGuard(ctx) {
		return nil
	}
	switch {
	case h.target.Local:
		return keeper.Refuse(h.targetName(), "its connection is local")
	case task.Undo == nil:
		return keeper.Refuse(h.targetName(), cmp.Or(h.noUndo, change.ReasonOff))
	case !linked || link.Info().Features&wire.FeatureLockout == 0:
		return keeper.Refuse(h.targetName(), "it has no resident agent")
	}
	login, err := h.rootLogin(ctx)()
	if err != nil {
		return keeper.Refuse(h.targetName(), err.Error())
	}
	h.runner.loginKeywords.Store(h.targetName(), h.keywords.Keywords)
	return keeper.Admit(ctx, link, login, task.Undo)
}

// rootLogin returns a function that says how to log in to the host and become root.
func (h *managedHost) rootLogin(ctx context.Context) func() (*lockout.Login, error) {
	return func() (*lockout.Login, error) {
		t, err := h.reached(ctx).RootTarget(ctx)
		if err != nil {
			return nil, err
		}
		return &lockout.Login{Target: t.Fleet, Become: t.Become}, nil
	}
}

// checkGuards returns the error of a sub-task, which fails if another run's guard may have reverted what it relied on.
func (h *managedHost) checkGuards(ctx context.Context, ans *fleet.Answer, err error) error {
	var out *wire.Outcome
	if ans != nil {
		out = ans.Outcome
	}
	if err == nil && (out == nil || len(out.Guards) == 0 && !out.Verdicts) || h.helpsRemoteHost(ctx) {
		return err
	}
	link := func() (fleet.Link, error) {
		failure := h.connect(ctx) // the answer may be from the journal
		l, ok := h.transport.(fleet.Link)
		if failure == nil && !ok {
			failure = errors.New("the host is armed for another run (--revert-on-lockout)")
		}
		return l, failure
	}
	return cmp.Or(h.runner.opt.Lockout.After(ctx, h.targetName(), link, h.rootLogin(ctx), out, err), err)
}

// UpdateLogin tells --revert-on-lockout how to log in to the host with its present variables, which
// may have changed without a sub-task.
func (x *HostTask) UpdateLogin(ctx context.Context) {
	if !x.runner.opt.Lockout.On() {
		return
	}
	last, _ := x.runner.loginKeywords.Load(x.Host)
	keywords, ok := last.(reach.Keywords)
	if !ok {
		return
	}
	it := &item{HostTask: x, vars: x.Vars, connVars: x.Vars}
	if t, err := x.runner.reach.Host(x.Host, &keywords, (*connVars)(it)).RootTarget(ctx); err == nil && !t.Local {
		x.runner.opt.Lockout.Update(x.Host, &lockout.Login{Target: t.Fleet, Become: t.Become})
	}
}

// ExpectDowntime implements actions.GuardedHost.
func (h *managedHost) ExpectDowntime(ctx context.Context, d time.Duration) (end func()) {
	if !h.needsGuard(ctx) {
		return func() {}
	}
	return h.runner.opt.Lockout.Extend(ctx, h.targetName(), d)
}

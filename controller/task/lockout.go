package task

import (
	"cmp"
	"context"
	"time"

	"volant/controller/change"
	"volant/controller/confirmation"
	"volant/controller/fleet"
	"volant/controller/lang/playbook"
	"volant/controller/reach"
	"volant/wire"
)

// needsGuard reports whether --revert-on-lockout applies to the item. It does not to a task that a
// remote host runs on the controller, such as waiting for a port.
func (it *item) needsGuard(ctx context.Context) bool {
	if !it.runner.opt.Lockout.On() || it.keywords.check {
		return false
	}
	return !it.reached(ctx).Local(ctx) || it.delegate == "" && !it.Task.Keywords.Has(playbook.Connection)
}

// admit reports the host's earlier reverts, and arms it if the run asks for that. h is connected.
func (h *managedHost) admit(ctx context.Context, task *wire.Task) error {
	keeper := h.runner.opt.Lockout
	link, linked := h.transport.(fleet.Link)
	if linked && h.sent == 1 && !h.target.Local {
		keeper.Collect(ctx, h.targetName(), link)
	}
	if task.Check || !h.needsGuard(ctx) {
		return nil
	}
	switch {
	case h.target.Local:
		return keeper.Refuse(h.targetName(), "its connection is local")
	case task.Undo == nil:
		return keeper.Refuse(h.targetName(), cmp.Or(h.noUndo, change.ReasonOff))
	case !linked || link.Info().Features&wire.FeatureLockout == 0:
		return keeper.Refuse(h.targetName(), "its agent is too old; run `volant agent upgrade`")
	}
	t, err := h.reached(ctx).RootTarget(ctx)
	if err != nil {
		return keeper.Refuse(h.targetName(), err.Error())
	}
	h.runner.loginKeywords.Store(h.targetName(), h.keywords.Keywords)
	return keeper.Admit(ctx, &confirmation.Login{Target: t.Fleet, Become: t.Become}, task.Undo)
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
		x.runner.opt.Lockout.Update(x.Host, &confirmation.Login{Target: t.Fleet, Become: t.Become})
	}
}

// ExpectDowntime implements actions.GuardedHost.
func (h *managedHost) ExpectDowntime(ctx context.Context, d time.Duration) (end func()) {
	if !h.needsGuard(ctx) {
		return func() {}
	}
	return h.runner.opt.Lockout.Extend(ctx, h.targetName(), d)
}

package task

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"volant/actions"
	"volant/bootstrap"
	"volant/controller/inspect/ask"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// Fallbacks knows the hosts on which no agent can run; *fleet.Fleet is one.
type Fallbacks interface {
	// HasFallbacks reports whether Agentless may be true for any host.
	HasFallbacks() bool
	// Agentless reports, without connecting, whether ansible-core runs the tasks of t.
	Agentless(ctx context.Context, t fleet.Target) bool
	// Transient reports, without connecting, whether t has fallen back to a transient agent.
	Transient(ctx context.Context, t fleet.Target) bool
}

// fellBack reports whether the item's host is known to be unable to run an agent.
func (h *managedHost) fellBack(ctx context.Context) bool {
	known := h.runner.opt.Fallbacks
	if h.agentless || known == nil || !known.HasFallbacks() {
		return h.agentless
	}
	t, err := h.resolveTarget(ctx)
	return err == nil && !t.Local && known.Agentless(ctx, t.Fleet)
}

// fellBackToTransient reports whether the item's host is known to be unable to keep a resident
// agent. h is connected.
func (h *managedHost) fellBackToTransient(ctx context.Context) bool {
	known := h.runner.opt.Fallbacks
	return known != nil && known.HasFallbacks() && known.Transient(ctx, h.target.Fleet)
}

// lacksWorker hands the item to ansible-core if err says that its become user cannot run the
// agent's program, and nothing of the item has run.
func (h *managedHost) lacksWorker(ctx context.Context, err error) bool {
	f, ok := errors.AsType[*wire.Fault](err)
	if !ok || f.Code != wire.FaultNoWorker || f.Started || h.started || h.resolved == ask.Module {
		return false
	}
	t, err := h.resolveTarget(ctx)
	if err != nil || t.Become == nil || t.Fleet.Fallback != fleet.ToAgentless {
		return false
	}
	h.Verbose(3, "<"+h.targetName()+"> BECOME "+value.Repr(f.Text))
	h.warn(events.Warning{Msg: fmt.Sprintf("ansible-core runs the tasks of the become user %s where that user cannot run the agent's program, which is slower. "+
		"Allow execution in /var/tmp, or let the login user become root with sudo. Use -vvv to see the cause.", value.Repr(t.Become.User))})
	h.agentless = true
	return true
}

// CallExecutor has ansible-core's executor serve one request of an action that was already
// running when its host fell back. It implements actions.ExecutorHost.
func (h *managedHost) CallExecutor(ctx context.Context, call *value.Dict) (actions.Result, error) {
	h.continued = true
	e, _ := h.elsewhere(ctx)
	if e == nil {
		return nil, actions.ErrAgentless
	}
	e.Call, e.Reset = call, call.Lookup("ask") == "reset"
	return h.inExecutor(ctx, *h.actionRun(ctx), e)
}

// explainNoAgent adds to the error of a host without an agent why ansible-core does not run its tasks.
func (h *managedHost) explainNoAgent(err error) error {
	cause := bootstrap.Lasting(err)
	if h.resolved == ask.Module && (cause != nil || errors.As(err, new(*reach.NotBuiltIn))) {
		return errors.New("queries require an agent, and this host has none")
	}
	if cause == nil {
		return err
	}
	return &fleet.Unreachable{Host: h.Host, Err: fmt.Errorf("%s. %s", strings.TrimSuffix(cause.Msg, "."), h.target.NoFallback)}
}

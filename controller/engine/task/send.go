package task

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/wire"
)

// send runs a sub-task on the host, and measures where the time went.
func (h *managedHost) send(ctx context.Context, req *fleet.Request) (*value.Dict, error) {
	if h.agentless {
		return nil, actions.ErrAgentless
	}
	if err := h.inputs.Missing(); err != nil { // the action has rendered a file
		return nil, err
	}
	h.Room.Drop() // this sub-task may take long
	req.Room = h.Room
	h.sent++
	req.Task.ID = wire.TaskID{Host: h.Host, Step: h.Seq, Item: h.index, Attempt: h.attempt, N: h.sent}
	req.Task.NoFastPaths = h.runner.noFastPaths
	h.hideSecrets(&req.Task)
	h.sendRegistered(&req.Task)
	watch := stopwatch.From(ctx)
	span := watch.Begin(stopwatch.Network, "")
	defer span.End()
	begin := time.Now()
	h.readAhead, h.connecting = false, 0
	ans, err := h.deliver(ctx, req)
	if h.agentless || h.lacksWorker(ctx, err) {
		return nil, actions.ErrAgentless
	}
	h.noteChanges(ctx, req, ans, err)
	h.noteAnswer(ans)
	h.started = h.started || ans != nil
	wall := time.Since(begin)
	if errors.Is(err, fleet.ErrNotStopped) {
		h.Silent = true
		h.warnStillRunning()
	}
	h.untrustedAnswer = h.untrustedAnswer || !h.ownAnswer(ctx)
	ev := events.SubTask{Host: h.Host, Action: h.Shown.Action, Module: req.Task.Module, Union: h.resolving, Wire: wall, Err: err}
	h.resolving = 0
	if ans != nil && ans.Outcome != nil {
		ev.Path = ans.Path
		h.noteModes(ans.Outcome)
		// A tree runs only native modules, so what sent this one to Python must apply to the rest.
		h.noTree = h.noTree || strings.HasPrefix(ans.Path, "python")
		if ans.Then.Dict != nil {
			ev.Module = "ansible.legacy.copy"
		}
		ev.RoundTrips, ev.Sent, ev.Received = ans.RoundTrips, ans.Sent, ans.Received
		ev.Work = time.Duration(ans.Timings.Work)
		ev.Connect, ev.ReadAhead = h.connecting+ans.Connect, h.readAhead
		if h.readAhead { // the host did the work while others were under way
			ev.Work = min(ev.Work, wall)
		}
		ev.Wire = max(0, wall-ev.Work-ev.Connect)
		h.showExec(ev.Module, ans.Path, req.Task.Python)
		if ans.Became != "" {
			h.Verbose(4, "<"+h.targetName()+"> BECOME "+ans.Became)
		}
	}
	if ans == nil && errors.As(err, new(*fleet.Unreachable)) {
		ev.Connect, ev.Wire = wall, 0
	}
	if watch != nil {
		span.Split(h.spent(&req.Task, ans, &ev, wall))
	}
	h.timing.Union += ev.Union
	h.timing.Connect += ev.Connect
	h.timing.Wire += ev.Wire
	h.timing.Host += ev.Work
	h.emit(ev)
	if err = h.checkGuards(ctx, ans, err); err != nil {
		return nil, h.sendError(ctx, err)
	}
	d := ans.Result.Dict
	if d == nil {
		d = value.NewDict(0)
	}
	h.interpreterFound, h.thenResult, h.undoReply = ans.Found, ans.Then.Dict, ans.UndoReply
	return d, nil
}

// deliver sends a sub-task. In a run that can be resumed, its journal does so and keeps
// the result.
func (h *managedHost) deliver(ctx context.Context, req *fleet.Request) (*fleet.Answer, error) {
	if h.Journal != nil {
		return h.Journal.Send(ctx, req, h.exchange)
	}
	return h.exchange(ctx, req)
}

// exchange connects to the host and runs a sub-task there, unless its answer was read ahead.
func (h *managedHost) exchange(ctx context.Context, req *fleet.Request) (*fleet.Answer, error) {
	h.started = h.started || req.Before != nil
	login := h.noteLogin(ctx, &req.Task)
	if err := h.connect(ctx); err != nil {
		return nil, err
	}
	login.Wait(ctx)
	if err := h.holdSubTask(&req.Task); err != nil {
		return nil, err
	}
	h.askForUndo(&req.Task)
	if err := h.admit(ctx, &req.Task); err != nil {
		return nil, err
	}
	h.warnUnprotected(&req.Task)
	letPackageManagerFinish(req, h.HostTask)
	req.Task.Profile = stopwatch.From(ctx) != nil
	if req.Task.Become == nil {
		req.Task.Become = h.target.Become
	}
	if h.target.Local { // it costs no round trip, and the controller's own work may change it
		var err error
		if req.Task.Session, err = h.localSession(ctx); err != nil {
			return nil, err
		}
		h.runner.pipes.makeWay(ctx)
		ans, err := h.transport.Run(ctx, req)
		h.runner.opt.Ahead.Note(req, ans, err)
		return ans, err
	}
	sent := time.Now()
	ans, early, err := h.runner.opt.Ahead.Host(h.Host).Via(h.transport).Send(ctx, req, h.keywords.noLog, h.transport.Run)
	h.readAhead = early
	if early {
		sent = sent.Add(-ans.Age)
	}
	if h.firstSent.IsZero() || sent.Before(h.firstSent) {
		h.firstSent = sent
	}
	return ans, err
}

// ownAnswer reports whether the answer of a sub-task can be trusted: it ran on the
// controller itself, and no managed host influenced how.
func (h *managedHost) ownAnswer(ctx context.Context) bool {
	t, err := h.resolveTarget(ctx)
	return err == nil && t.Local && !h.connUntrusted && !h.reach.Untrusted()
}

// sendError turns an error of the link into one that actions know.
func (h *managedHost) sendError(ctx context.Context, err error) error {
	var (
		gone *fleet.Unreachable
		f    *wire.Fault
	)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, new(*fleet.ReplacedError)):
		return lostError{err}
	case errors.Is(err, fleet.ErrLost):
		return actions.ErrLost
	case errors.As(err, &gone):
		if h.keywords.noLog {
			gone = gone.Censored()
		}
		return &actions.Unreachable{Err: gone}
	case errors.As(err, &f):
		if f.Code == wire.FaultLost {
			return actions.ErrLost
		}
		if f.Code == wire.FaultWouldAct && h.held.why != "" {
			return h.refuseChange()
		}
		if f.Code == wire.FaultSilent {
			return &actions.Unreachable{Err: errors.New(f.Text)}
		}
		if f.Code == wire.FaultTooLarge {
			limit := wire.MaxResult
			if c := h.runner.opt.Config; c != nil && c.Int("VOLANT_MAX_RESULT") > 0 {
				limit = min(limit, c.Int("VOLANT_MAX_RESULT"))
			}
			told := *f
			told.Text = fmt.Sprintf("%s. The limit is %d bytes", strings.TrimSuffix(f.Text, "."), limit)
			if limit < wire.MaxResult {
				told.Text += "; set VOLANT_MAX_RESULT to raise it"
			}
			told.Text += "."
			return &told
		}
		return f
	}
	return err
}

// connect makes the transport to the item's host.
func (h *managedHost) connect(ctx context.Context) error {
	if h.transport != nil {
		return nil
	}
	t, err := h.resolveTarget(ctx)
	if err != nil {
		return h.explainNoAgent(err)
	}
	if h.started {
		t.Fleet.Fallback, t.NoFallback = min(t.Fleet.Fallback, fleet.ToTransient), "The task has started with an agent, so ansible-core does not repeat it."
	}
	if h.runner.opt.Transport == nil {
		return errors.New("no connection method is configured")
	}
	begin := time.Now()
	if t.Local {
		h.transport, err = h.runner.opt.Transport.Local(ctx)
	} else {
		h.transport, err = h.runner.opt.Transport.Remote(ctx, t.Fleet)
	}
	h.connecting = time.Since(begin)
	h.out.neverConnected = errors.As(err, new(*fleet.Unreachable)) && !h.started
	if errors.Is(err, fleet.ErrAgentless) {
		h.agentless = true
		return actions.ErrAgentless
	}
	if err != nil {
		return h.sendError(ctx, h.explainNoAgent(err))
	}
	if !t.Local {
		h.noteConnected()
	}
	if link, ok := h.transport.(pipedLink); ok && t.InContainer {
		h.releasePipe()
		h.release = h.runner.pipes.use(link)
	}
	return nil
}

// lostError is actions.ErrLost with a more precise message.
type lostError struct{ error }

func (lostError) Unwrap() error { return actions.ErrLost }

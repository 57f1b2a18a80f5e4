package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"volant/hostagent/home"
	"volant/hostagent/lockout"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/frame"
)

// resident reports whether the agent outlives runs, as revert on lockout requires.
func (a *Agent) resident() bool { return a.redial != nil && !a.cfg.Transient }

// redial connects to a server from a new process, as after a restart. This one caches /etc/hosts
// and the resolver's settings for some seconds, so it would miss a task that has just broken them.
func redial(ctx context.Context, h home.Home) error {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", "redial", "--home", string(h))
	cmd.Args[0] = os.Args[0] // volant is an agent only under an agent's name
	out, err := cmd.CombinedOutput()
	if err != nil && len(out) > 0 {
		return errors.New(strings.TrimSpace(string(out)))
	}
	return err
}

// lockout runs wire.LockoutModule.
func (a *Agent) lockout(ctx context.Context, t *subtask.Conversation, task *wire.Task, h subtask.Hooks) *wire.Outcome {
	var r wire.LockoutRequest
	text := ""
	if task.Args.Dict != nil {
		text, _ = task.Args.Str("request")
	}
	valid := task.Mode == wire.ModeRun && json.Unmarshal([]byte(text), &r) == nil
	if !valid || (r.Op != wire.LockoutCollect && !a.resident()) {
		return subtask.Fault(wire.FaultModule, false, errors.New("invalid lockout request"))
	}
	if err := h.Started(); err != nil {
		return subtask.Fault(wire.FaultInternal, false, err)
	}
	t.Started(0)
	reply := new(wire.LockoutReply)
	if r.Op == wire.LockoutCollect {
		reply = collect(ctx, r)
	} else if err := a.redial(ctx); err != nil { // the open connection outlives a broken firewall or resolver
		reply.Error = fmt.Sprintf("opening a new connection to the server: %v", err)
	} else if r.Op != wire.LockoutRedial {
		cfg := a.cfg.Become
		cfg.Env = a.shell.Login().Environ
		reply = lockout.Call(ctx, cfg, r)
	}
	b, err := json.Marshal(reply)
	if err != nil {
		return subtask.Fault(wire.FaultInternal, true, err)
	}
	return &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("reply", string(b))}, Path: "native"}
}

func collect(ctx context.Context, r wire.LockoutRequest) *wire.LockoutReply {
	reply := new(wire.LockoutReply)
	if r.Await {
		var err error
		reply.Ended, err = lockout.Await(ctx, &wire.UndoScope{Run: r.Run}, r.CanLogIn)
		if errors.Is(err, lockout.ErrWaiting) {
			return &wire.LockoutReply{State: wire.LockoutWaiting}
		}
		if err != nil {
			return &wire.LockoutReply{Error: err.Error()}
		}
	}
	reply.Verdicts = lockout.Collect(ctx, r.Run)
	return reply
}

// awaitOtherRuns holds back a sub-task that may change the host until no other run has a guard. It
// returns an outcome if the sub-task must not start.
func awaitOtherRuns(ctx context.Context, task *wire.Task) (refusal *wire.Outcome, waited bool) {
	if task.Undo == nil || len(lockout.OtherGuards(task.Undo)) == 0 {
		return nil, false
	}
	if task.Mode != wire.ModeRun {
		return subtask.Fault(wire.FaultArmed, false, errors.New("another run has armed the host")), false
	}
	_, err := lockout.Await(ctx, task.Undo, false)
	switch {
	case ctx.Err() != nil:
		return notStarted(ctx), true
	case err != nil:
		return subtask.Fault(wire.FaultArmed, false, err), true
	}
	return nil, true
}

// withGuards adds the guards of other runs to the results of agentSession.execute.
func withGuards(task *wire.Task, out *wire.Outcome, body []byte, waited bool) (*wire.Outcome, []byte) {
	guards := lockout.OtherGuards(task.Undo)
	if len(guards) == 0 && !waited {
		return out, body
	}
	out = decoded(out, body)
	out.Guards, out.Verdicts = guards, waited
	out.ReadOnly = out.ReadOnly && task.Mode == wire.ModeRun // so that no answer is read ahead
	return out, nil
}

// decoded returns the whole outcome, given the results of agentSession.execute.
func decoded(out *wire.Outcome, body []byte) *wire.Outcome {
	if whole := new(wire.Outcome); body != nil && frame.Unmarshal(body, whole) == nil {
		return whole
	}
	return out
}

package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"volant/hostagent/lockout"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/frame"
)

// resident reports whether the agent outlives runs, as revert on lockout requires.
func (a *Agent) resident() bool { return a.redial != nil && !a.cfg.Transient }

// lockout runs wire.LockoutModule.
func (a *Agent) lockout(ctx context.Context, t *subtask.Conversation, task *wire.Task, h subtask.Hooks) *wire.Outcome {
	var r wire.LockoutRequest
	text := ""
	if task.Args.Dict != nil {
		text, _ = task.Args.Str("request")
	}
	if !a.resident() || task.Mode != wire.ModeRun || json.Unmarshal([]byte(text), &r) != nil {
		return subtask.Fault(wire.FaultModule, false, errors.New("invalid lockout request"))
	}
	if err := h.Started(); err != nil {
		return subtask.Fault(wire.FaultInternal, false, err)
	}
	t.Started(0)
	reply := new(wire.LockoutReply)
	if r.Op == wire.LockoutCollect {
		reply.Verdicts = lockout.Collect(ctx, r.Run)
	} else if err := a.redial(ctx); err != nil { // the open connection outlives a broken firewall or resolver
		reply.Error = fmt.Sprintf("opening a new connection to the server: %v", err)
	} else {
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

// decoded returns the whole outcome, given the results of agentSession.execute.
func decoded(out *wire.Outcome, body []byte) *wire.Outcome {
	if whole := new(wire.Outcome); body != nil && frame.Unmarshal(body, whole) == nil {
		return whole
	}
	return out
}

package subtask

import (
	"context"
	"fmt"
	"strings"

	"volant/hostagent/undo"
	"volant/wire"
)

// maxNamedProcesses bounds the processes that the reply to an undo names.
const maxNamedProcesses = 5

// StopsRun reports whether a sub-task is a request of an undo before which the undone run must have
// stopped.
func StopsRun(task *wire.Task) bool {
	req := task.UndoRequest
	if task.Module != wire.UndoModule || task.Mode != wire.ModeRun || req == nil {
		return false
	}
	return req.Stop
}

// stopAndUndo is serveUndo after stopping the run's processes. The reply names them, because their
// effects are unknown, like those of any command.
func (x *Executor) stopAndUndo(ctx context.Context, env *Env, task *wire.Task) (*wire.Outcome, error) {
	req := task.UndoRequest
	lists := req != nil && req.Op == wire.UndoList
	if x.undo == nil || (!lists && !StopsRun(task)) {
		return x.serveUndo(ctx, env, task)
	}

	processes, err := x.undo.StopRun(ctx, req, undo.Options{Check: !StopsRun(task)})
	if err != nil {
		return Fault(wire.FaultInternal, false, err), nil
	}

	out, err := x.serveUndo(ctx, env, task)
	if err != nil || out.UndoReply == nil {
		return out, err
	}

	var reasons []string
	for _, it := range processes[:min(len(processes), maxNamedProcesses)] {
		reasons = append(reasons, it.Change.Name+": "+it.Reason)
	}
	if more := len(processes) - maxNamedProcesses; more > 0 {
		reasons = append(reasons, fmt.Sprintf("%d more of the run's processes", more))
	}
	out.UndoReply.Processes = strings.ToValidUTF8(strings.Join(reasons, "; "), "?")
	return out, nil
}

package subtask

import (
	"context"
	"errors"
	"fmt"

	"volant/hostagent/undo"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/space"
	"volant/internal/py/value"
	"volant/wire"
)

// serveUndo runs wire.UndoModule.
func (x *Executor) serveUndo(ctx context.Context, env *Env, task *wire.Task) (*wire.Outcome, error) {
	if x.undo == nil {
		return Fault(wire.FaultModule, false, errors.New("this agent keeps no undo data")), nil
	}
	reply, changes, err := x.undo.Serve(ctx, task.UndoRequest, undo.Options{
		Check: task.Check, Diff: task.Diff, Scope: task.Undo, Session: x.session,
		Run: func(ctx context.Context, handler *wire.Task, describe func(resource.Change)) (*wire.Outcome, error) {
			own := *env
			own.Describe = describe
			return x.runner.Run(ctx, &own, handler)
		},
	})
	out := &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("changed", changes != nil)}, Path: "native", UndoReply: reply}
	if err != nil {
		out = x.failure(ctx, err, wire.FaultInternal, true)
	}
	out.Changes = changes
	return out, nil
}

// refused is the outcome of a sub-task that was stopped because it could not save an old state.
// Outcome.Changes has all that it did until then.
func refused(err error) *wire.Outcome {
	const advice = "%w. Make room, raise undo_max_size, or give up undo with VOLANT_UNDO=off"
	return Fault(wire.FaultInternal, false, fmt.Errorf(advice, err))
}

// ReleaseUndo forgets the undo keys of the session, which has ended.
func (x *Executor) ReleaseUndo() { x.undo.Release(x.session) }

// GiveWay is undo.Store.GiveWay.
func (x *Executor) GiveWay(demand space.Demand) (free int64) { return x.undo.GiveWay(demand) }

// TooLarge is the outcome that replaces one above the size limit. The changes stay.
func TooLarge(out *wire.Outcome, err error) *wire.Outcome {
	fault := Fault(wire.FaultTooLarge, true, err)
	fault.Changes = out.Changes
	return fault
}

package requests

import (
	"context"
	"fmt"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
)

// Request returns a request, or a model.NotFoundError.
func (rs *Service) Request(ctx context.Context, id int64) (*model.Request, error) {
	q, err := rs.DB.Request(ctx, id)
	if err == nil && (q == nil || !model.PermissionsFrom(ctx).May(model.RightView, q.Project, q.Job)) {
		return nil, model.NotFoundError(fmt.Sprintf("There is no request %d.", id))
	}
	return q, err
}

// Transition is the only way in which a request changes. It applies an event to the stored request,
// lets set fill in what comes with the event, and returns the result. It returns
// store.ErrRequestChanged if the event no longer applies.
func Transition(ctx context.Context, tx *store.Tx, q *model.Request, event queue.Event, set func(*model.Request)) (*model.Request, error) {
	before, err := tx.Request(ctx, q.ID)
	if err != nil {
		return nil, err
	}
	if before == nil {
		return nil, store.ErrRequestChanged
	}
	after, ok := *before, false
	if after.State, ok = queue.Next(before.State, event); !ok {
		return nil, store.ErrRequestChanged
	}
	if event != queue.Interrupt && event != queue.Spawn { // the others were chosen by the run that the caller saw
		before.Run = q.Run
	}
	set(&after)
	if !after.State.Open() {
		after.Sealed, after.Listing, after.Delegated = "", nil, false
	}
	if err := tx.UpdateRequest(ctx, before, &after); err != nil {
		return nil, err
	}
	if after.EndedCanceled() {
		if err := tx.MarkRunCanceled(ctx, after.Run); err != nil {
			return nil, err
		}
	}
	if after.Options.RollsBack() && before.Started.IsZero() && !after.Started.IsZero() {
		if err := beginRollback(ctx, tx, &after); err != nil {
			return nil, err
		}
	}
	return &after, nil
}

// Apply makes a transition in a transaction of its own and updates q.
func (rs *Service) Apply(ctx context.Context, q *model.Request, event queue.Event, set func(*model.Request)) error {
	return rs.Commit(ctx, q, func(tx *store.Tx) (*model.Request, error) { return Transition(ctx, tx, q, event, set) })
}

// Commit runs a transaction that returns the new value of q.
func (rs *Service) Commit(ctx context.Context, q *model.Request, do func(*store.Tx) (*model.Request, error)) error {
	var after *model.Request
	err := rs.DB.Update(ctx, func(tx *store.Tx) (err error) {
		after, err = do(tx)
		return err
	})
	if err == nil {
		*q = *after
		rs.Changed()
	}
	return err
}

// Because records why a request does not run to its end.
func Because(cause model.Cause, message string) func(*model.Request) {
	return func(q *model.Request) { q.Cause, q.Error = cause, message }
}

// Supersede cancels a pending request whose work another one does.
func Supersede(ctx context.Context, tx *store.Tx, q, by *model.Request) error {
	_, err := Transition(ctx, tx, q, queue.Cancel, Because(model.CauseSuperseded, fmt.Sprintf("Superseded by request %d.", by.ID)))
	return err
}

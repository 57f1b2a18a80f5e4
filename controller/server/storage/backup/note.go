package backup

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// restoredMessage is the error of the requests that a restore cancels.
const restoredMessage = "The database was restored while this request was open, so it may have run or been replaced since. Request it again if it is still needed."

// NoteRestore records that a database may be older than its hosts, and keeps its open requests
// from changing them. Its users and tokens await confirmation. how goes into the audit log.
// Servers may be running.
func NoteRestore(ctx context.Context, db *store.DB, how string) error {
	ctx = auth.With(model.Unrestricted(ctx), &model.User{Name: "system"})
	return db.Update(ctx, func(tx *store.Tx) error {
		now := time.Now()
		if err := tx.NoteRestore(ctx, now); err != nil {
			return err
		}
		if err := tx.SuspendRestoredAccess(ctx); err != nil {
			return err
		}
		if err := runindex.MarkRestored(ctx, tx, now); err != nil {
			return err
		}

		open, err := tx.OpenRequests(ctx)
		if err != nil {
			return err
		}
		for _, q := range open {
			if err := stopRequest(ctx, tx, q); err != nil {
				return err
			}
		}
		return errors.Join(auth.Audit(ctx, tx, "database restored", "", how), tx.SkipLostAuditIDs(ctx))
	})
}

// stopRequest keeps an open request from starting a run that changes hosts. A run that has
// started is left to end, because it may have outlived its server.
func stopRequest(ctx context.Context, tx *store.Tx, q *model.Request) (err error) {
	cause := model.CauseCanceled
	if q.Options.Repeats() { // the server requests it again if it is still needed
		cause = model.CauseSuperseded
	}
	because := requests.Because(cause, restoredMessage)

	switch {
	case q.Options.Check:
	case q.State.Pending():
		_, err = requests.Transition(ctx, tx, q, queue.Cancel, because)
	case q.Delegated:
		// The next pass cancels the pipeline. A pause would not do: a wave that was cut short
		// could still start the automatic undo.
		_, err = requests.Transition(ctx, tx, q, queue.Interrupt, func(next *model.Request) {
			because(next)
			next.Interrupts++
		})
	case q.Process == 0 && q.Run == "": // the queue would start it again
		_, err = requests.Transition(ctx, tx, q, queue.Fail, because)
	default:
		withoutRetry := *q
		withoutRetry.MayRetry = false
		err = tx.UpdateRequest(ctx, q, &withoutRetry)
	}
	return err
}

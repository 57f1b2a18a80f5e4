package notify

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"time"
)

// This file keeps several servers from sending a notice twice, or not at all.

// claimFor is how long other servers leave a notice to the one that tries it.
const claimFor = 2 * tryWithin

// errTaken says that another server has done this, or is doing it.
var errTaken = errors.New("another server has taken over")

// changeOne runs a statement that changes a row unless another server was first.
func changeOne(ctx context.Context, tx *sql.Tx, statement string, args ...any) error {
	r, err := tx.ExecContext(ctx, statement, args...)
	if err != nil {
		return fmt.Errorf("noting a notice: %w", err)
	}
	if n, err := r.RowsAffected(); n > 0 || err != nil {
		return err
	}
	return errTaken
}

// claim reserves a notice by making it due later. Whatever this server then writes about the
// notice counts only while that time is unchanged.
func (n *Notifier) claim(ctx context.Context, w *waiting) error {
	if !n.DB.Shared() {
		return nil
	}
	return n.note(ctx, w, Waiting, n.Now().Add(claimFor), "", false)
}

// leaveToOthers tells whether a request is of a job that this server does not know, for example
// because it is still fetching the project. It would tell nobody, so others get a while to do it.
func (n *Notifier) leaveToOthers(o *over) bool {
	if !n.DB.Shared() || n.History.Own == nil || n.History.Own(o.project+"/"+o.job) {
		return false
	}
	now := n.Now()
	maps.DeleteFunc(n.unknown, func(_ int64, since time.Time) bool { return now.Sub(since) > time.Hour })
	if n.unknown[o.id].IsZero() {
		n.unknown[o.id] = now
	}
	return now.Sub(n.unknown[o.id]) < claimFor
}

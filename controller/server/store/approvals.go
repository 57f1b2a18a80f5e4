package store

import (
	"context"
	"database/sql"
)

// ApprovalStage is how much of an approval the notification targets know. The values are stored.
type ApprovalStage int64

// The stages after the first, in which they know nothing.
const (
	ApprovalRequested ApprovalStage = iota + 1
	ApprovalClosed
)

// UnnotifiedApprovals returns the IDs of requests that have reached a stage that targets do not know.
func (r Reader) UnnotifiedApprovals(ctx context.Context) ([]int64, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, id *int64) error { return rows.Scan(id) },
		"SELECT id FROM requests WHERE awaiting_since > 0 AND approval_notified < 2 AND (approval_notified = 0 OR state <> 'asked') ORDER BY id")
}

// SetApprovalNotified records a stage. It returns false if another server was first.
func (tx *Tx) SetApprovalNotified(ctx context.Context, request int64, stage ApprovalStage) (bool, error) {
	return tx.modifies(ctx, "UPDATE requests SET approval_notified = $1 WHERE id = $2 AND approval_notified < $1", int64(stage), request)
}

// ResetApprovalNotified lets the targets be notified of a request's approval again.
func (tx *Tx) ResetApprovalNotified(ctx context.Context, request int64) error {
	return tx.execute(ctx, "UPDATE requests SET approval_notified = 0 WHERE id = $1", request)
}

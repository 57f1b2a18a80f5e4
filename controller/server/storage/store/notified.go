package store

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Notified is the outcome that a target last learned about a subject.
type Notified struct {
	// Subject is PROJECT/JOB for the runs of a job. For a failure it is PROJECT/JOB/KIND, and JOB may be empty.
	Subject         string
	Check           bool
	Target, Outcome string
}

// NotifiedOutcome returns the outcome that a target last learned about the runs of a job, or "".
func (r Reader) NotifiedOutcome(ctx context.Context, job string, check bool, target string) (string, error) {
	return selectValue[string](ctx, r, "SELECT outcome FROM told WHERE job = $1 AND checked = $2 AND target = $3", job, check, target)
}

// NotifiedFailures returns the failures that targets know to be current.
func (r Reader) NotifiedFailures(ctx context.Context) ([]Notified, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, n *Notified) error { return rows.Scan(&n.Subject, &n.Target, &n.Outcome) },
		"SELECT job, target, outcome FROM told WHERE job LIKE '%/%/%' AND outcome = 'failed' ORDER BY job, target")
}

// NotifiedDrift returns the drift that targets know to be current.
func (r Reader) NotifiedDrift(ctx context.Context) ([]Notified, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, n *Notified) error { return rows.Scan(&n.Subject, &n.Check, &n.Target, &n.Outcome) },
		"SELECT job, checked, target, outcome FROM told WHERE outcome = 'drifted' ORDER BY job, target")
}

// SetNotified records what a target knows.
func (tx *Tx) SetNotified(ctx context.Context, n Notified) error {
	return tx.execute(ctx, `INSERT INTO told (job, checked, target, outcome) VALUES ($1, $2, $3, $4)
		ON CONFLICT (job, checked, target) DO UPDATE SET outcome = excluded.outcome`, n.Subject, n.Check, n.Target, n.Outcome)
}

// RequestResult is a closed request with the result of its run, if it has one.
type RequestResult struct {
	*model.Request
	RunState, RunError string
	Finished           time.Time
	// Numbers of hosts. Drifted leaves out those with pending changes.
	Hosts, Failed, Unreachable, Drifted int
	Unknown                             int      // the hosts that it has left with the status Unknown
	Slices                              []string // the runs that it sums up, if there are several
}

// UnevaluatedRequests returns closed requests for which no server has created notifications yet.
func (r Reader) UnevaluatedRequests(ctx context.Context, limit int) ([]RequestResult, error) {
	list, err := selectAll(ctx, r, func(rows *sql.Rows, o *RequestResult) error {
		o.Request = &model.Request{}
		return rows.Scan(&o.ID, &o.RunState, &o.RunError, unixMillis{&o.Finished}, &o.Hosts, &o.Failed, &o.Unreachable, &o.Drifted, &o.Unknown)
	}, `SELECT q.id, coalesce(r.state, ''), coalesce(r.error, ''), r.ended, coalesce(r.ok + r.changed + r.failed + r.unreachable, 0),
		coalesce(r.failed, 0), coalesce(r.unreachable, 0),
		(SELECT count(*) FROM host_jobs h WHERE h.job = r.job AND h.run = r.id AND `+outOfSyncInJob+` AND h.state = 'drifted'),
		(SELECT count(*) FROM host_jobs h WHERE h.job = r.job AND h.run = r.id AND `+outOfSyncInJob+` AND h.state = 'unknown')
		FROM requests q LEFT JOIN runs r ON r.id = q.run
		WHERE NOT q.judged AND q.state IN ('over', 'broken') AND coalesce(r.state, '') <> 'running' ORDER BY q.begun, q.id LIMIT $1`, limit)
	for i := 0; i < len(list) && err == nil; i++ {
		list[i].Request, err = r.Request(ctx, list[i].ID)
	}
	return slices.DeleteFunc(list, func(o RequestResult) bool { return o.Request == nil }), err
}

// SetEvaluated marks a request as evaluated. It returns false if another server was first.
func (tx *Tx) SetEvaluated(ctx context.Context, request int64) (bool, error) {
	return tx.modifies(ctx, "UPDATE requests SET judged = true WHERE id = $1 AND NOT judged", request)
}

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

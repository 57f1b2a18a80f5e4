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
	Slices                              []string // the runs that it sums up, if there are several
}

// UnevaluatedRequests returns closed requests for which no server has created notifications yet.
func (r Reader) UnevaluatedRequests(ctx context.Context, limit int) ([]RequestResult, error) {
	list, err := selectAll(ctx, r, func(rows *sql.Rows, o *RequestResult) error {
		o.Request = &model.Request{}
		return rows.Scan(&o.ID, &o.RunState, &o.RunError, unixMillis{&o.Finished}, &o.Hosts, &o.Failed, &o.Unreachable, &o.Drifted)
	}, `SELECT q.id, coalesce(r.state, ''), coalesce(r.error, ''), r.ended, coalesce(r.ok + r.changed + r.failed + r.unreachable, 0),
		coalesce(r.failed, 0), coalesce(r.unreachable, 0), (SELECT count(*) FROM host_jobs h WHERE h.job = r.job AND h.run = r.id AND h.state = 'drifted')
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

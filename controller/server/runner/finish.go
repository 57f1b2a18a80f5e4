package runner

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"volant/controller/record"
)

// maxAttempts bounds the runs of one request with retry: the run itself may be what kills its
// servers.
const maxAttempts = 3

// ServerLost begins the text of a request whose server lost its lease.
const ServerLost = "Its server stopped answering"

// follow notes which records belong to requests, and which runs are over. It works as well for
// runs that an earlier server started. It writes only when something has changed, since all
// servers share one writer.
func (r *Runner) follow(ctx context.Context) error {
	if err := r.link(ctx); err != nil {
		return err
	}
	list, err := r.progress(ctx)
	if err != nil {
		return fmt.Errorf("reading the queue of runs: %w", err)
	}
	for _, p := range list {
		if p.orphan || r.Cluster.Is(p.server) && r.isOver(p) {
			if err := r.finish(ctx, p); err != nil {
				return fmt.Errorf("writing to the queue of runs: %w", err)
			}
		}
	}
	return nil
}

// link gives requests the names of their records. A record that was imported from elsewhere may
// have the same number, but is older.
func (r *Runner) link(ctx context.Context) error {
	// SQLite keeps the order of a CROSS JOIN: few requests, and an index for their runs.
	const found = `(SELECT q.id, r.id AS run FROM requests q CROSS JOIN runs r WHERE q.run = '' AND q.state IN ('running', 'broken') AND q.begun > $1
		AND r.request = q.id AND r.request > 0 AND r.origin = '' AND r.begun >= q.begun - $2)`
	args := []any{r.Now().Add(-recordWithin).UnixMilli(), startWithin.Milliseconds()}
	var some bool
	if err := r.DB.Read().QueryRowContext(ctx, "SELECT EXISTS "+found, args...).Scan(&some); err != nil || !some {
		return err
	}
	defer r.History.Changes.Add() // an open page of the request moves to the run, which may have ended already
	return r.set(ctx, `UPDATE requests SET state = 'running', error = CASE WHEN stop > 0 THEN error ELSE '' END, run = found.run FROM `+found+` found
		WHERE requests.id = found.id`, args...)
}

// progress is how far a running request is.
type progress struct {
	id          int64
	server, run string
	state       record.State // in the index; "" without a record
	orphan      bool         // its lease has expired
}

func (r *Runner) progress(ctx context.Context) (out []progress, err error) {
	rows, err := r.DB.Read().QueryContext(ctx, `SELECT id, server, run, coalesce((SELECT state FROM runs WHERE id = requests.run), ''),
		NOT EXISTS (SELECT 1 FROM servers s WHERE s.id = requests.server AND s.expired < requests.lease) FROM requests WHERE `+isOpen+` AND state = 'running'`)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var p progress
		if err := rows.Scan(&p.id, &p.server, &p.run, &p.state, &p.orphan); err != nil {
			return nil, err
		}
		p.orphan = p.orphan && r.DB.Shared()
		out = append(out, p)
	}
	return out, rows.Err()
}

// isOver tells whether a run of this server has ended. The index may call it interrupted only
// because this server was silent for a while, so the record decides that.
func (r *Runner) isOver(p progress) bool {
	if p.state == record.StateInterrupted && r.DB.Shared() {
		s, err := r.History.Records().Summary(p.run)
		return err != nil || s.State == p.state
	}
	return p.state != "" && p.state != record.StateRunning
}

// finish ends a request. If its run was cut short and nobody asked for that, a job with retry is
// asked for again in the same transaction.
func (r *Runner) finish(ctx context.Context, p progress) error {
	unfinished := p.state == "" || p.state == record.StateRunning || p.state == record.StateInterrupted
	var q *Request
	err := r.DB.Write(ctx, func(tx *sql.Tx) error {
		list, err := readRequests(ctx, tx, "id = $1 AND state = 'running' AND run = $2", p.id, p.run)
		if err != nil || len(list) == 0 { // another server was faster
			return err
		}
		q = list[0]
		q.State = Over
		if q.Run == "" {
			q.State = Broken
		}
		if unfinished && q.stop == 0 && q.mayRetry && q.Retry == 0 && q.Attempt < maxAttempts {
			if err := r.retry(ctx, tx, q); err != nil {
				return err
			}
		}
		if unfinished && p.orphan && q.Error == "" {
			q.Error = q.lostText()
		}
		_, err = tx.ExecContext(ctx, "UPDATE requests SET state = $1, error = $2, retry = $3, sealed = '' WHERE id = $4", string(q.State), q.Error, q.Retry, q.ID)
		return err
	})
	if err != nil || q == nil {
		return err
	}
	r.changed()
	if strings.HasPrefix(q.Error, ServerLost) {
		r.Access.Log(ctx, "run interrupted", q.Project+"/"+q.Job, q.Error)
		r.History.Changes.Add()
	}
	return nil
}

func (q *Request) lostText() string {
	text := ServerLost + " during the run."
	if q.Run == "" {
		text = ServerLost + " before a record arrived. The run may have begun."
	}
	if q.Retry != 0 {
		text += fmt.Sprintf(" Its retry is request %d.", q.Retry)
	}
	return text
}

// retry queues a copy of a request. An approval still counts. Leave to run outside the windows
// does not, since much time may have passed.
func (r *Runner) retry(ctx context.Context, tx *sql.Tx, q *Request) error {
	o := q.Options
	o.Anyway = false
	options, err := json.Marshal(o)
	if err != nil {
		return err
	}
	reason := strings.TrimSpace(fmt.Sprintf("Retry of request %d, which was interrupted. %s", q.ID, q.Reason))
	return tx.QueryRowContext(ctx, `INSERT INTO requests (project, job, state, options, who, reason, asked, approved, server, sealed, attempt)
		VALUES ($1, $2, 'waiting', $3, $4, $5, $6, $7, $8, $9, $10) RETURNING id`,
		q.Project, q.Job, string(options), q.Who, reason, r.Now().UnixMilli(), q.Approved, r.Cluster.ID, q.sealed, q.Attempt+1).Scan(&q.Retry)
}

// withdrawNeedless withdraws a retry that still waits when the run before turns out to have
// finished: its server could not say so in time.
func (r *Runner) withdrawNeedless(ctx context.Context, q *Request) error {
	var finished bool
	err := r.DB.Read().QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM requests q JOIN runs r ON r.id = q.run
		WHERE q.project = $1 AND q.job = $2 AND q.retry = $3 AND r.state NOT IN ('running', 'interrupted'))`, q.Project, q.Job, q.ID).Scan(&finished)
	if err != nil || !finished {
		return err
	}
	q.State = Withdrawn
	return r.set(ctx, "UPDATE requests SET state = 'withdrawn', sealed = '', error = $1 WHERE id = $2 AND state = 'waiting'", "The run before has finished after all.", q.ID)
}

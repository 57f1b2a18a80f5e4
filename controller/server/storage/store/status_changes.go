package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// Answered is the Status of a StatusChange whose hosts answered a run after some job could not reach them.
// Only the history of earlier releases has it.
const Answered model.HostStatus = "answered"

// StatusChange says that a run changed the status of a job on some hosts. An empty status means
// that the job does not include them.
type StatusChange struct {
	At               time.Time
	Run              string
	Job              int64 // 0 for Answered
	Previous, Status model.HostStatus
	Members          string // ranges of host ids
}

// StatusChanges returns the changes since a time, the oldest first, and all earlier ones that
// decide whether a host counts as unreachable.
func (r Reader) StatusChanges(ctx context.Context, since time.Time) ([]StatusChange, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, c *StatusChange) error {
		return rows.Scan(unixMillis{&c.At}, &c.Run, &c.Job, &c.Previous, &c.Status, &c.Members)
	}, `SELECT at, run, coalesce(job, 0), previous, state, members FROM status_changes
		WHERE at >= $1 OR state IN ('silent', 'answered') ORDER BY at, id`, since.UnixMilli())
}

// FirstRunStarted returns when the oldest run started, or the zero time.
func (r Reader) FirstRunStarted(ctx context.Context) (started time.Time, err error) {
	err = r.each(ctx, func(rows *sql.Rows) error { return rows.Scan(unixMillis{&started}) }, "SELECT begun FROM runs ORDER BY id LIMIT 1")
	return started, err
}

// RemovedHosts returns the hosts that have a result of a job, but that it does not include any more.
func (r Reader) RemovedHosts(ctx context.Context, job int64) (map[int64]bool, error) {
	return selectMap[int64, bool](ctx, r, "SELECT h.host, true"+hostJobsWithInventories+" WHERE h.job = $1 AND NOT "+currentResult, job)
}

// AddStatusChanges records changes.
func (tx *Tx) AddStatusChanges(ctx context.Context, changes []StatusChange) error {
	for _, c := range changes {
		if err := tx.execute(ctx, "INSERT INTO status_changes (at, run, job, previous, state, members) VALUES ($1, $2, $3, $4, $5, $6)",
			c.At.UnixMilli(), c.Run, nullID(c.Job), string(c.Previous), string(c.Status), c.Members); err != nil {
			return err
		}
	}
	return nil
}

// DeleteStatusChangesBefore removes a batch of older changes, and reports whether there were any.
func (tx *Tx) DeleteStatusChangesBefore(ctx context.Context, t time.Time) (bool, error) {
	return tx.modifies(ctx, "DELETE FROM status_changes WHERE id IN (SELECT id FROM status_changes WHERE at < $1 LIMIT 1000)", t.UnixMilli())
}

// RunsToBackfill returns the finished runs with hosts that an earlier release indexed without their
// status changes, the oldest first: those since a time, and the last earlier ones of each job.
// pending is false once FinishBackfill has been called.
func (r Reader) RunsToBackfill(ctx context.Context, since time.Time) (runs []IndexedRun, pending bool, err error) {
	last, err := selectValue[string](ctx, r, "SELECT id FROM runs WHERE backfill ORDER BY id DESC LIMIT 1")
	if last == "" {
		return nil, false, err
	}
	runs, err = selectAll(ctx, r, func(rows *sql.Rows, run *IndexedRun) error {
		return rows.Scan(&run.ID, &run.JobID, &run.State, unixMillis{&run.Started}, unixMillis{&run.Finished}, &run.Check, &run.Limit, &run.HostSet,
			&run.Outcomes, &run.Inventory, &run.Owner, &run.Commit, &run.Variables, &run.Files, &run.HostVariables)
	}, `SELECT id, coalesce(job, 0), state, begun, ended, checked, limited, host_set, states, inventory, coalesce(owner, ''),
		commit_id, variables, files, host_variables FROM runs WHERE host_set > 0 AND ended > 0 AND id <= $1 AND (ended >= $2 OR id IN
		(SELECT max(id) FROM runs WHERE ended BETWEEN 1 AND $2 AND host_set > 0 GROUP BY job, inventory, checked, limited = '')) ORDER BY ended, id`,
		last, since.UnixMilli())
	return runs, true, err
}

// FinishBackfill records the changes of RunsToBackfill, unless another server has done so.
func (tx *Tx) FinishBackfill(ctx context.Context, changes []StatusChange) error {
	if pending, err := tx.modifies(ctx, "UPDATE runs SET backfill = FALSE WHERE backfill"); !pending || err != nil {
		return err
	}
	return tx.AddStatusChanges(ctx, changes)
}

// restartBackfill replaces all changes with the request to derive them from the runs.
func (tx *Tx) restartBackfill(ctx context.Context) error {
	if err := tx.execute(ctx, "DELETE FROM status_changes"); err != nil {
		return err
	}
	return tx.execute(ctx, "UPDATE runs SET backfill = TRUE WHERE id = (SELECT max(id) FROM runs WHERE ended > 0)")
}

package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/report/record"
)

// UnsuccessfulRuns returns the runs of a job since a time that the server has started outside check
// mode and that have not succeeded, the latest first. They have only their ID, start and host set.
func (r Reader) UnsuccessfulRuns(ctx context.Context, job int64, since time.Time) ([]IndexedRun, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, run *IndexedRun) error {
		return rows.Scan(&run.ID, unixMillis{&run.Started}, &run.HostSet)
	}, `SELECT id, begun, coalesce(host_set, 0) FROM runs
		WHERE job = $1 AND NOT checked AND origin = '' AND begun >= $2 AND state NOT IN ($3, $4) ORDER BY id DESC`,
		job, since.UnixMilli(), string(record.StateOK), string(record.StateChanged))
}

package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// Leftovers are the changes of rejected revisions that a rollback has not reversed on a host.
type Leftovers struct {
	Request   int64 // of the rollback, or of the rollout that has rolled back
	Host      string
	Revisions string // their sorted IDs, separated by spaces
	Names     string
	At        time.Time // a machine that was rebuilt later has none of them
}

// Leftovers returns the leftovers of a job, the oldest first.
func (r Reader) Leftovers(ctx context.Context, project, job string) ([]Leftovers, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, l *Leftovers) error {
		return rows.Scan(&l.Request, &l.Host, &l.Revisions, &l.Names, unixMillis{&l.At})
	}, "SELECT request, host, revisions, names, at FROM leftovers WHERE project = $1 AND job = $2 ORDER BY request", project, job)
}

// SaveLeftovers adds or replaces the leftovers of a request on a host.
func (tx *Tx) SaveLeftovers(ctx context.Context, project, job string, l Leftovers) error {
	return tx.execute(ctx, `INSERT INTO leftovers (project, job, request, host, revisions, names, at) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (project, job, request, host) DO UPDATE SET revisions = excluded.revisions, names = excluded.names, at = excluded.at`,
		project, job, l.Request, l.Host, l.Revisions, l.Names, l.At.UnixMilli())
}

// DeleteLeftovers deletes some leftovers of a job.
func (tx *Tx) DeleteLeftovers(ctx context.Context, project, job string, list []Leftovers) error {
	for _, l := range list {
		err := tx.execute(ctx, "DELETE FROM leftovers WHERE project = $1 AND job = $2 AND request = $3 AND host = $4", project, job, l.Request, l.Host)
		if err != nil {
			return err
		}
	}
	return nil
}

// ResetLeftovers deletes the leftovers of some revisions, except those of rollouts that have rolled
// back completely.
func (tx *Tx) ResetLeftovers(ctx context.Context, project, job, revisions string) error {
	return tx.execute(ctx, `DELETE FROM leftovers WHERE project = $1 AND job = $2 AND revisions = $3
		AND request NOT IN (SELECT id FROM pipelines WHERE project = $1 AND job = $2 AND state = $4)`,
		project, job, revisions, string(model.PipelineRolledBack))
}

package store

import (
	"context"
	"database/sql"
	"slices"

	"volant/controller/server/model"
)

// Each server has its own row for a failure, so that a server that can reach a repository does not
// clear the failure of one that cannot.

// Failures returns the current failures. Of several servers with the same one, the first counts.
func (r Reader) Failures(ctx context.Context) ([]model.Failure, error) {
	all, err := selectAll(ctx, r, func(rows *sql.Rows, f *model.Failure) error {
		return rows.Scan(&f.Project, &f.Job, &f.Kind, &f.Commit, &f.Message, unixMillis{&f.Since})
	}, "SELECT project, job, kind, commit_id, message, since FROM failures ORDER BY project, job, kind, since, server")
	return slices.CompactFunc(all, func(a, b model.Failure) bool { return a.Project == b.Project && a.Job == b.Job && a.Kind == b.Kind }), err
}

// SetFailure records a server's failure, or clears it if the message is empty. A failure that
// continues keeps its start time. The rows of servers whose leases have expired are deleted.
func (tx *Tx) SetFailure(ctx context.Context, server string, f model.Failure) error {
	if !tx.db.Shared() {
		server = ""
	}
	if f.Message != "" {
		err := tx.execute(ctx, `INSERT INTO failures (project, job, kind, server, commit_id, message, since)
			VALUES ($1, $2, $3, $4, $5, $6, coalesce((SELECT min(since) FROM failures WHERE project = $1 AND job = $2 AND kind = $3), $7))
			ON CONFLICT (project, job, kind, server) DO UPDATE SET commit_id = excluded.commit_id, message = excluded.message`,
			f.Project, f.Job, string(f.Kind), server, f.Commit, f.Message, f.Since.UnixMilli())
		if err != nil {
			return err
		}
	}
	return tx.execute(ctx, `DELETE FROM failures WHERE project = $1 AND job = $2 AND kind = $3
		AND CASE WHEN server = $4 THEN $5 ELSE $6 OR server NOT IN (SELECT id FROM servers WHERE expired < lease) END`,
		f.Project, f.Job, string(f.Kind), server, f.Message == "", !tx.db.Shared())
}

// ClearFailure deletes a failure of a project for all servers.
func (tx *Tx) ClearFailure(ctx context.Context, project string, kind model.FailureKind) error {
	return tx.execute(ctx, "DELETE FROM failures WHERE project = $1 AND kind = $2", project, string(kind))
}

package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"

	"volant/controller/server/model"
)

// Installation returns a random name that is the same for all servers of the database.
func (d *DB) Installation(ctx context.Context) (string, error) {
	const query = "SELECT name FROM installation"
	name, err := selectValue[string](ctx, d.Reader, query)
	if name != "" || err != nil {
		return name, err
	}
	err = d.Update(ctx, func(tx *Tx) error {
		err := tx.execute(ctx, "INSERT INTO installation (id, name) VALUES (1, $1) ON CONFLICT (id) DO NOTHING", rand.Text())
		if err == nil {
			name, err = selectValue[string](ctx, tx.Reader, query)
		}
		return err
	})
	return name, err
}

// WatchStatuses returns the stored statuses by project, job and host. Empty arguments do not filter.
func (r Reader) WatchStatuses(ctx context.Context, project, job, host string) ([]model.WatchStatus, error) {
	var f filter
	f.addIf("project = ?", project)
	f.addIf("job = ?", job)
	f.addIf("host = ?", host)
	return selectAll(ctx, r, scanJSON[model.WatchStatus], "SELECT body FROM watches"+f.where()+" ORDER BY project, job, host", f.args...)
}

// WatchProblems returns the statuses of a job that have a problem.
func (r Reader) WatchProblems(ctx context.Context, project, job string) ([]model.WatchStatus, error) {
	return selectAll(ctx, r, scanJSON[model.WatchStatus], "SELECT body FROM watches WHERE project = $1 AND job = $2 AND problem", project, job)
}

// WatchedJobs returns the project and the name of each job that has a status.
func (r Reader) WatchedJobs(ctx context.Context) ([][2]string, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, j *[2]string) error { return rows.Scan(&j[0], &j[1]) }, "SELECT DISTINCT project, job FROM watches")
}

const lastRequests = `SELECT o.name, coalesce((SELECT request FROM runs WHERE id = h.run), 0)` + hostJobsWithInventories + `
	JOIN hosts o ON o.id = h.host WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND ` + currentResult

// LastRequests returns the hosts of PROJECT/JOB, each with the request of its last run there, or 0.
func (r Reader) LastRequests(ctx context.Context, job string) (map[string]int64, error) {
	return selectMap[string, int64](ctx, r, lastRequests, job)
}

// JobHasStatus reports whether PROJECT/JOB has a status on any host.
func (r Reader) JobHasStatus(ctx context.Context, job string, status model.HostStatus) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1"+hostJobsWithInventories+`
		WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND h.state = $2 AND `+currentResult+")", job, string(status))
}

// JobInSync reports whether all hosts that PROJECT/JOB counts are in sync.
func (r Reader) JobInSync(ctx context.Context, job string) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT NOT EXISTS (SELECT 1"+hostJobsWithInventories+`
		WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND `+outOfSyncInJob+" AND "+countedResult+")", job)
}

// PutWatchStatus adds or replaces a status.
func (tx *Tx) PutWatchStatus(ctx context.Context, s *model.WatchStatus) error {
	body, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO watches (project, job, host, body, problem, partly) VALUES ($1, $2, $3, $4, $5, $6)
		ON CONFLICT (project, job, host) DO UPDATE SET body = excluded.body, problem = excluded.problem, partly = excluded.partly`,
		s.Project, s.Job, s.Host, string(body), s.Problem != "", s.NotWatched > 0)
}

// DeleteWatchStatuses deletes the status of a job on a host or, if host is "", on all hosts.
func (tx *Tx) DeleteWatchStatuses(ctx context.Context, project, job, host string) error {
	var f filter
	f.add("project = ? AND job = ?", project, job)
	f.addIf("host = ?", host)
	return tx.execute(ctx, "DELETE FROM watches"+f.where(), f.args...)
}

// WatchPage returns up to n statuses of a job, by host, that follow a host. With problems, it returns only those that have one.
func (r Reader) WatchPage(ctx context.Context, project, job string, problems bool, after string, n int) ([]model.WatchStatus, error) {
	var f filter
	f.add("project = ? AND job = ?", project, job)
	f.addIf("host > ?", after)
	if problems {
		f.add("problem")
	}
	return selectAll(ctx, r, scanJSON[model.WatchStatus], fmt.Sprintf("SELECT body FROM watches%s ORDER BY host LIMIT %d", f.where(), n), f.args...)
}

// WatchCounts counts the hosts of a job.
func (r Reader) WatchCounts(ctx context.Context, project, job string) (c model.WatchCounts, err error) {
	err = r.each(ctx, func(rows *sql.Rows) error { return rows.Scan(&c.Watched, &c.Partly, &c.Problems) },
		`SELECT count(CASE WHEN NOT problem THEN 1 END), count(CASE WHEN partly AND NOT problem THEN 1 END), count(CASE WHEN problem THEN 1 END)
		FROM watches WHERE project = $1 AND job = $2`, project, job)
	return c, err
}

package store

import (
	"context"
	"database/sql"
	"time"
)

// RequestRun is a request with what the index knows of its run.
type RequestRun struct {
	Request     int64
	Run         string
	RunState    string    // "" without a record
	RunStarted  time.Time // zero without a record
	Unreachable int       // the number of such hosts in the run
	Orphaned    bool      // its server's lease has expired
}

// SQLite keeps the order of a CROSS JOIN: few requests, and an index for their runs.
const selectUnlinkedRuns = `SELECT q.id, r.id FROM requests q CROSS JOIN runs r WHERE q.run = '' AND q.state IN ('running', 'broken') AND q.begun > $1
	AND r.request = q.id AND r.request > 0 AND r.origin = '' AND r.begun >= q.begun - $2`

// UnlinkedRuns finds the records of requests that started after a time and name none yet. A record
// that started more than slack before its request was imported from another server.
func (r Reader) UnlinkedRuns(ctx context.Context, after time.Time, slack time.Duration) ([]RequestRun, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, p *RequestRun) error { return rows.Scan(&p.Request, &p.Run) },
		selectUnlinkedRuns, after.UnixMilli(), slack.Milliseconds())
}

const selectProgress = `SELECT id, run, coalesce((SELECT state FROM runs WHERE id = requests.run), ''), coalesce((SELECT unreachable FROM runs WHERE id = requests.run), 0),
	coalesce((SELECT begun FROM runs WHERE id = requests.run), 0),
	NOT EXISTS (SELECT 1 FROM servers s WHERE s.id = requests.server AND s.expired < requests.lease) FROM requests WHERE `

func (r Reader) scanProgress(rows *sql.Rows, p *RequestRun) error {
	err := rows.Scan(&p.Request, &p.Run, &p.RunState, &p.Unreachable, unixMillis{&p.RunStarted}, &p.Orphaned)
	p.Orphaned = p.Orphaned && r.db.Shared()
	return err
}

// RequestProgress returns the run of a request, or nil if there is no such request.
func (r Reader) RequestProgress(ctx context.Context, id int64) (*RequestRun, error) {
	return selectOne(ctx, r, r.scanProgress, selectProgress+"id = $1", id)
}

// ProgressOfRunning is RequestProgress for all running requests, by ID.
func (r Reader) ProgressOfRunning(ctx context.Context) (map[int64]*RequestRun, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, id *int64, p **RequestRun) error {
		*p = &RequestRun{}
		err := r.scanProgress(rows, *p)
		*id = (*p).Request
		return err
	}, selectProgress+requestIsOpen+" AND state = 'running'")
}

// JobHostCount returns the number of hosts that runs of PROJECT/JOB have had.
func (r Reader) JobHostCount(ctx context.Context, job string) (int, error) {
	return selectValue[int](ctx, r, "SELECT count(*) FROM host_jobs WHERE job = (SELECT id FROM jobs WHERE name = $1)", job)
}

// JobsShareHosts reports whether runs of two jobs have had a host in common. known is false until
// both have run.
func (r Reader) JobsShareHosts(ctx context.Context, a, b string) (shared, known bool, err error) {
	err = r.q.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM host_jobs h JOIN jobs j ON j.id = h.job WHERE j.name = $1)
		AND EXISTS (SELECT 1 FROM host_jobs h JOIN jobs j ON j.id = h.job WHERE j.name = $2),
		EXISTS (SELECT 1 FROM host_jobs a JOIN host_jobs b ON b.host = a.host
			WHERE a.job = (SELECT id FROM jobs WHERE name = $1) AND b.job = (SELECT id FROM jobs WHERE name = $2))`, a, b).Scan(&known, &shared)
	return shared, known, err
}

// ProjectKey is a controller key that a requested run of a project has used.
type ProjectKey struct{ Project, Key string }

// RequestedRunKeys returns the controller keys of the runs that servers of this database started.
func (r Reader) RequestedRunKeys(ctx context.Context) ([]ProjectKey, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, k *ProjectKey) error { return rows.Scan(&k.Project, &k.Key) },
		`SELECT DISTINCT coalesce(q.project, ''), r.controller FROM runs r LEFT JOIN requests q ON q.id = r.request
		WHERE r.request > 0 AND r.origin = '' AND r.controller <> ''`)
}

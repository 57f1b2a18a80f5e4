package store

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// IndexedJob is a job that has runs on record, with the latest of them.
type IndexedJob struct {
	ID        int64
	Name, Run string
	Started   time.Time
	Owner     model.Owner
}

// IsOfServer reports whether the job is one of the server's projects. Its name does not tell,
// because a local or reported playbook can have any name.
func (j IndexedJob) IsOfServer() bool { return string(j.Owner) == j.Name }

// IndexedJobs returns the jobs that have results on a host, or all jobs if host is 0, by id.
func (r Reader) IndexedJobs(ctx context.Context, host int64) (map[int64]IndexedJob, error) {
	var f filter
	if host != 0 {
		f.add("id IN (SELECT job FROM host_jobs WHERE host = ?)", host)
	}
	return selectKeyed(ctx, r, func(rows *sql.Rows, id *int64, j *IndexedJob) error {
		return rows.Scan(id, &j.ID, &j.Name, &j.Run, unixMillis{&j.Started}, &j.Owner)
	}, "SELECT id, id, name, run, at, coalesce(owner, '') FROM jobs"+f.where(), f.args...)
}

// JobNames returns the names of all jobs that have runs, sorted.
func (r Reader) JobNames(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT name FROM jobs ORDER BY name")
}

// LockJob is LockIndex followed by JobID. In the other order, it could miss the job's first run.
func (tx *Tx) LockJob(ctx context.Context, name string) (int64, error) {
	if err := tx.LockIndex(ctx); err != nil {
		return 0, err
	}
	return tx.JobID(ctx, name)
}

// SaveJobRun records a run of a job, unless the job has a later one or the run checks an applied revision.
// It returns the job's id. The row of a known job is written at the commit, because its slices
// would otherwise wait for each other.
func (tx *Tx) SaveJobRun(ctx context.Context, r *IndexedRun) (int64, error) {
	id, err := selectValue[int64](ctx, tx.Reader, "SELECT id FROM jobs WHERE name = $1 AND (owner <> '' OR owner = $2)", r.Job, string(r.Owner))
	if err != nil {
		return 0, err
	}
	if id != 0 {
		tx.atCommit(func(ctx context.Context) error {
			_, err := tx.saveJobRun(ctx, r)
			return err
		})
		return id, nil
	}

	if err := tx.LockIndex(ctx); err != nil { // the owner decides which runs count for the job
		return 0, err
	}
	return tx.saveJobRun(ctx, r)
}

func (tx *Tx) saveJobRun(ctx context.Context, r *IndexedRun) (int64, error) {
	return selectValue[int64](ctx, tx.Reader, `INSERT INTO jobs (name, run, at, owner) VALUES ($1, $2, $3, $4) ON CONFLICT (name) DO UPDATE
		SET run = CASE WHEN $5 OR jobs.run > excluded.run THEN jobs.run ELSE excluded.run END,
		at = CASE WHEN $5 OR jobs.at > excluded.at THEN jobs.at ELSE excluded.at END,
		owner = coalesce(nullif(jobs.owner, ''), excluded.owner) RETURNING id`, r.Job, r.ID, r.Started.UnixMilli(), string(r.Owner),
		strings.HasSuffix(r.Inventory, comparisonSuffix()))
}

// SaveCompleteRun records that a run covered all of a job's hosts in an inventory. Hosts that
// it did not have are no longer part of the job.
func (tx *Tx) SaveCompleteRun(ctx context.Context, job int64, inventory string, started time.Time) error {
	names := []string{inventory}
	if enrolledPath.MatchString(inventory) { // a removed host would stay if another server had its last run
		used, err := selectAll(ctx, tx.Reader, scanValue[string], "SELECT DISTINCT inventory FROM host_jobs WHERE job = $1 AND inventory <> $2", job, inventory)
		if err != nil {
			return err
		}
		names = append(names, slices.DeleteFunc(used, func(other string) bool { return !sameInventory(inventory, other) })...)
	}

	slices.Sort(names) // two servers lock the rows in the same order
	for _, name := range names {
		if err := tx.onHosts(func() ([]int, error) { return tx.endResultsBefore(ctx, job, name, started) }); err != nil {
			return err
		}
	}
	return nil
}

// endResultsBefore makes the results of a job in an inventory count only from a time on. It returns
// the hosts with earlier ones.
func (tx *Tx) endResultsBefore(ctx context.Context, job int64, inventory string, at time.Time) ([]int, error) {
	moved, err := tx.modifies(ctx, `INSERT INTO job_inventories (job, inventory, whole) VALUES ($1, $2, $3) ON CONFLICT (job, inventory)
		DO UPDATE SET whole = excluded.whole WHERE job_inventories.whole < excluded.whole`, job, inventory, at.UnixMilli())
	if !moved || err != nil {
		return nil, err
	}
	return selectAll(ctx, tx.Reader, scanValue[int], "SELECT host FROM host_jobs WHERE job = $1 AND inventory = $2 AND at < $3", job, inventory, at.UnixMilli())
}

// sameInventory reports whether two runs had the same inventory. Each server has the file behind
// volant.enrolled in its own data directory.
func sameInventory(a, b string) bool {
	const anywhere = "${1}/enrolled.yml"
	return enrolledPath.ReplaceAllString(a, anywhere) == enrolledPath.ReplaceAllString(b, anywhere)
}

// AddJobTasks makes task names searchable. It does nothing if the job's last list had this digest.
func (tx *Tx) AddJobTasks(ctx context.Context, job int64, digest string, names []string) error {
	stored, err := selectValue[string](ctx, tx.Reader, "SELECT tasks FROM jobs WHERE id = $1", job)
	if stored == digest || err != nil {
		return err
	}

	tx.atCommit(func(ctx context.Context) error {
		return tx.execute(ctx, "UPDATE jobs SET tasks = $1 WHERE id = $2", digest, job)
	})
	for i := 0; i < len(names) && err == nil; i++ {
		var text int64
		if text, err = tx.ensureText(ctx, names[i]); err == nil {
			err = tx.execute(ctx, "INSERT INTO job_tasks (job, task) VALUES ($1, $2) ON CONFLICT DO NOTHING", job, text)
		}
	}
	return err
}

// SearchTasks returns the tasks of jobs whose names contain text.
func (r Reader) SearchTasks(ctx context.Context, text string, limit int) ([]model.FoundTask, error) {
	texts, arg := r.textsContaining(ctx, text)
	return selectAll(ctx, r, func(rows *sql.Rows, t *model.FoundTask) error { return rows.Scan(&t.Task, &t.Job, &t.Run) },
		`SELECT t.body, j.name, j.run FROM job_tasks k JOIN texts t ON t.id = k.task JOIN jobs j ON j.id = k.job
		WHERE k.task IN (`+texts+`) ORDER BY j.at DESC LIMIT $2`, arg, limit)
}

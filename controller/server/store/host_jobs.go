package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// HostJob is the result of the last run of a job on a host.
type HostJob struct {
	Job, Host int64
	Status    model.HostStatus
	Since     time.Time // when it got this status
	Started   time.Time // the run
	Run       string
	Finding   int64  // that explains the status best; 0 for none
	ChangedBy string // of that finding, as JSON of events.Cause

	// Only queries set these.
	Removed  bool   // the job no longer includes the host
	Answered bool   // the host was unreachable, and has answered a later run
	Cause    string // as in HostResult
	Caused   bool
}

// HostJobQuery selects rows of host_jobs. Zero fields do not filter.
type HostJobQuery struct {
	Job, Host int64
	Run       string
	OutOfSync bool
}

const (
	hostJobsWithInventories = " FROM host_jobs h LEFT JOIN job_inventories i ON i.job = h.job AND i.inventory = h.inventory LEFT JOIN departures d ON d.host = h.host"
	// currentResult is false for the rows of hosts that have left the job, have expired or were replaced.
	currentResult = "(h.at >= coalesce(i.whole, 0) AND h.at >= coalesce(d.until, 0))"
)

// HostJobs returns the results of jobs on hosts. Unless q names a host, it leaves out those
// that are Removed.
func (r Reader) HostJobs(ctx context.Context, q HostJobQuery) ([]HostJob, error) {
	var f filter
	if q.OutOfSync {
		f.add("h.state <> 'ok'")
	}
	if q.Job != 0 {
		f.add("h.job = ?", q.Job)
	}
	if q.Run != "" {
		f.add("h.job = (SELECT job FROM runs WHERE id = ?) AND h.run = ?", q.Run, q.Run)
	}
	if q.Host != 0 {
		f.add("h.host = ?", q.Host)
	} else {
		f.add(currentResult)
	}
	return selectAll(ctx, r, func(rows *sql.Rows, h *HostJob) error {
		var answered int64
		err := rows.Scan(&h.Job, &h.Host, &h.Status, unixMillis{&h.Since}, unixMillis{&h.Started}, &h.Run, &h.Finding, &h.ChangedBy, &h.Removed, &h.Cause, &h.Caused, &answered)
		h.Answered = answered > 0
		return err
	}, `SELECT h.job, h.host, h.state, h.since, h.at, h.run, coalesce(h.finding, 0), h.changed_by, NOT `+currentResult+`,
		`+currentCause+`, `+statusIsCaused+`,
		CASE WHEN h.state = 'silent' THEN (SELECT last_seen FROM hosts WHERE id = h.host) - coalesce((SELECT ended FROM runs WHERE id = h.run), h.at)
		ELSE 0 END`+hostJobsWithInventories+f.where(), f.args...)
}

// HostsInSync returns the hosts on which each job is in sync, by the job's id.
func (r Reader) HostsInSync(ctx context.Context) (map[int64][]int64, error) {
	byJob := map[int64][]int64{}
	var job, host int64
	err := r.each(ctx, func(rows *sql.Rows) error {
		err := rows.Scan(&job, &host)
		byJob[job] = append(byJob[job], host)
		return err
	}, "SELECT h.job, h.host"+hostJobsWithInventories+" WHERE h.state = 'ok' AND "+currentResult)
	return byJob, err
}

// HostJobsToReplace returns a job's results with only Host, Status and Run, by host.
func (r Reader) HostJobsToReplace(ctx context.Context, job int64) (map[int64]HostJob, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, host *int64, h *HostJob) error {
		return rows.Scan(host, &h.Host, &h.Status, &h.Run)
	},
		"SELECT host, host, state, run FROM host_jobs WHERE job = $1", job)
}

// UnreachableHosts returns the hosts that a job's last run could not reach, with the start of
// that run. Runs before since do not count.
func (r Reader) UnreachableHosts(ctx context.Context, job string, since time.Time) (map[string]time.Time, error) {
	return r.selectTimes(ctx, `SELECT o.name, h.at FROM host_jobs h JOIN jobs j ON j.id = h.job JOIN hosts o ON o.id = h.host
		WHERE j.name = $1 AND h.state = 'silent' AND h.at >= $2`, job, since.UnixMilli())
}

// SaveHostJob records a result. Since is kept while the status stays the same.
func (tx *Tx) SaveHostJob(ctx context.Context, h *HostJob, inventory string) error {
	return tx.execute(ctx, `INSERT INTO host_jobs (job, host, state, since, at, run, finding, inventory, changed_by)
		VALUES ($1, $2, $3, $4, $4, $5, $6, $7, $8) ON CONFLICT (job, host) DO UPDATE
		SET since = CASE WHEN host_jobs.state = excluded.state THEN host_jobs.since ELSE excluded.since END, state = excluded.state,
		at = excluded.at, run = excluded.run, finding = excluded.finding, inventory = excluded.inventory, changed_by = excluded.changed_by`,
		h.Job, h.Host, string(h.Status), h.Started.UnixMilli(), h.Run, nullID(h.Finding), inventory, h.ChangedBy)
}

// AdvanceHostsInSync makes a run the last one of all its hosts that are in sync.
func (tx *Tx) AdvanceHostsInSync(ctx context.Context, r *IndexedRun) error {
	return tx.execute(ctx, `UPDATE host_jobs SET at = $1, run = $2, inventory = $3 WHERE job = $4 AND run < $2 AND state = 'ok'
		AND host IN (SELECT host FROM set_hosts WHERE host_set = $5)`, r.Started.UnixMilli(), r.ID, r.Inventory, r.JobID, r.HostSet)
}

// JobHost names a host of PROJECT/JOB.
type JobHost struct{ Job, Host string }

// DriftedAndFailed returns the results that have one of these two statuses. host filters unless it
// is empty.
func (r Reader) DriftedAndFailed(ctx context.Context, host string) (map[JobHost]model.HostStatus, error) {
	var f filter
	f.add("h.state <> 'ok' AND h.state IN (?, ?)", string(model.HostDrifted), string(model.HostFailed))
	f.add(currentResult)
	f.addIf("o.name = ?", host)
	scan := func(rows *sql.Rows, key *JobHost, status *model.HostStatus) error {
		return rows.Scan(&key.Job, &key.Host, status)
	}
	return selectKeyed(ctx, r, scan, "SELECT j.name, o.name, h.state"+hostJobsWithInventories+
		" JOIN jobs j ON j.id = h.job JOIN hosts o ON o.id = h.host"+f.where(), f.args...)
}

// HostsStillInInventories returns the hosts of some jobs that have not left their inventory.
func (r Reader) HostsStillInInventories(ctx context.Context, jobs []int64) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], "SELECT DISTINCT h.host"+hostJobsWithInventories+
		" JOIN hosts o ON o.id = h.host WHERE o.inventory <> '' AND h.job IN "+idList(jobs)+" AND "+currentResult)
}

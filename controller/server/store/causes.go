package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// A cause says what has changed since the last run of a job on a host. It may replace the status In
// sync. It is stored with the ID of that run, so the next run ends it, whichever release indexes
// that.
const (
	currentCause   = "CASE WHEN h.cause_run = h.run THEN h.cause ELSE '' END"
	statusIsCaused = "(h.cause_run = h.run AND h.cause_state = h.state)"
)

// HostResult is the last result of a job on a host.
type HostResult struct {
	Host    int64
	Run     string
	Started time.Time
	Status  model.HostStatus
	Since   time.Time // of the status
	Cause   string
	// Caused says that the run found the host in sync, and Cause has given it another status.
	Caused bool
	// Rebuilt is as in RebuiltHosts, or zero.
	Rebuilt time.Time
}

// Found returns the status that the run has found.
func (h HostResult) Found() model.HostStatus {
	if h.Caused {
		return model.HostInSync
	}
	return h.Status
}

// HostResults returns the results of the present hosts of a job, by name.
func (r Reader) HostResults(ctx context.Context, job int64) (map[string]HostResult, error) {
	scan := func(rows *sql.Rows, name *string, h *HostResult) error {
		var rebuilt int64
		err := rows.Scan(name, &h.Host, &h.Run, unixMillis{&h.Started}, &h.Status, unixMillis{&h.Since}, &h.Cause, &h.Caused, &rebuilt)
		if rebuilt > 0 {
			h.Rebuilt = time.UnixMilli(rebuilt)
		}
		return err
	}
	return selectKeyed(ctx, r, scan, "SELECT o.name, h.host, h.run, h.at, h.state, h.since, "+currentCause+", "+statusIsCaused+", h.rebuilt"+
		hostJobsWithInventories+" JOIN hosts o ON o.id = h.host WHERE h.job = $1 AND "+currentResult, job)
}

// StatusCauses returns the causes that keep hosts from being in sync, also if a check has found
// pending changes as well. host filters unless it is empty.
func (r Reader) StatusCauses(ctx context.Context, host string) (map[JobHost]string, error) {
	var f filter
	const pendingWithCause = "h.state = 'intended' AND " + currentCause + " <> ''"
	f.add("h.state <> 'ok' AND (" + statusIsCaused + " OR " + pendingWithCause + ")")
	f.add(currentResult)
	f.addIf("o.name = ?", host)
	scan := func(rows *sql.Rows, key *JobHost, cause *string) error { return rows.Scan(&key.Job, &key.Host, cause) }
	return selectKeyed(ctx, r, scan, "SELECT j.name, o.name, h.cause"+hostJobsWithInventories+
		" JOIN jobs j ON j.id = h.job JOIN hosts o ON o.id = h.host"+f.where(), f.args...)
}

// SetCause gives the results of a job on some hosts a cause, or none for "", and a status. caused
// is as in HostResult.
func (tx *Tx) SetCause(ctx context.Context, job int64, hosts []int64, cause string, status model.HostStatus, caused bool, at time.Time) error {
	causeState := ""
	if caused {
		causeState = string(status)
	}
	return tx.execute(ctx, `UPDATE host_jobs SET since = CASE WHEN state = $1 THEN since ELSE $2 END, state = $1,
		cause = $3, cause_run = run, cause_state = $4 WHERE job = $5 AND host IN `+idList(hosts), string(status), at.UnixMilli(), cause, causeState, job)
}

// ServerJobsWithInventory returns the server's jobs that have results with an inventory whose name
// contains a text.
func (r Reader) ServerJobsWithInventory(ctx context.Context, text string) (map[int64]bool, error) {
	return selectMap[int64, bool](ctx, r, `SELECT j.id, TRUE FROM jobs j WHERE j.owner = j.name
		AND EXISTS (SELECT 1 FROM host_jobs h WHERE h.job = j.id AND `+r.matches("h.inventory", "$1")+")", containing(text))
}

// CountUnknownByCause returns, by job, how many hosts have the status Unknown only for a cause.
func (r Reader) CountUnknownByCause(ctx context.Context) (map[int64]int, error) {
	return selectMap[int64, int](ctx, r, "SELECT h.job, count(*) FROM host_jobs h WHERE h.state <> 'ok' AND h.state = $1 AND "+
		statusIsCaused+" GROUP BY h.job", string(model.HostUnknown))
}

package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"maps"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status"
)

const (
	hostJobsWithInventories = " FROM host_jobs h LEFT JOIN job_inventories i ON i.job = h.job AND i.inventory = h.inventory LEFT JOIN departures d ON d.host = h.host"
	// currentResult is false for the rows of hosts that have left the job, have expired or were
	// replaced.
	currentResult = "(h.at >= coalesce(i.whole, 0) AND h.at >= coalesce(d.until, 0))"
	// countedResult is also false if convergence has seen the host leave.
	countedResult = "(" + currentResult + " AND NOT h.departed)"
	// outOfSyncInJob is for a query about all hosts of one job. Without a range of states, SQLite
	// prefers the primary key to host_jobs_out_of_sync, and reads the hosts that are in sync too.
	outOfSyncInJob = "h.state <> 'ok' AND h.state > ''"

	factsColumns = "h.run, h.last, h.events, h.inventory, h.at, coalesce(h.finding, 0), h.applied, h.found, h.state, h.reasons, h.departed, h.rebuilt"
)

// factsDecoder reads factsColumns. Most hosts have the same JSON, so they share its values.
type factsDecoder struct {
	visits  decoded[status.Visit]
	events  decoded[[]model.Event]
	reasons decoded[[]model.Reason]
}

// decoded has values by their JSON.
type decoded[T any] map[string]T

func (d *decoded[T]) of(text string) (value T, _ error) {
	value, known := (*d)[text]
	if known || text == "" {
		return value, nil
	}
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		return value, err
	}
	if *d == nil {
		*d = decoded[T]{}
	}
	(*d)[text] = value
	return value, nil
}

// scan reads a row that starts with factsColumns.
func (d *factsDecoder) scan(rows *sql.Rows, more ...any) (s storedFacts, f status.Facts, _ error) {
	columns := []any{&s.run, &s.last, &s.events, &s.inventory, &s.at, &s.finding, &s.applied, &s.found, &s.state, &s.reasons, &s.departed, unixMillis{&f.Rebuilt}}
	if err := rows.Scan(append(columns, more...)...); err != nil {
		return s, f, err
	}

	var lastErr, eventsErr error
	f.Last, lastErr = d.visits.of(s.last)
	f.Events, eventsErr = d.events.of(s.events)
	f.Last.Run, f.Last.Found, f.Last.Finding = s.run, s.found, s.finding
	return s, f, errors.Join(lastErr, eventsErr, unixMillis{&f.Last.At}.Scan(s.at), unixMillis{&f.Applied}.Scan(s.applied))
}

// HostResult is the status of a host in a job, with its facts. Its slices must not be modified.
type HostResult struct {
	Host    int64
	Status  model.HostStatus
	Reasons []model.Reason // as in status.Result
	Since   time.Time      // of the status

	Facts status.Facts
	// These are Facts.Last.Run, Facts.Last.At and Facts.Rebuilt.
	Run              string
	Started, Rebuilt time.Time
}

// Found is status.Facts.Found.
func (h HostResult) Found() model.HostStatus { return h.Facts.Found() }

// Missed returns the start of the last run if that could not reach the host, or zero.
func (h HostResult) Missed() time.Time {
	if h.Found() != model.HostUnreachable {
		return time.Time{}
	}
	return h.Started
}

// Result returns the status with its reasons.
func (h HostResult) Result() status.Result {
	return status.Result{Status: h.Status, Reasons: h.Reasons}
}

const resultColumns = factsColumns + ", h.host, h.since"

// scanResult reads a row that starts with resultColumns.
func (d *factsDecoder) scanResult(rows *sql.Rows, h *HostResult, more ...any) error {
	s, f, err := d.scan(rows, append([]any{&h.Host, unixMillis{&h.Since}}, more...)...)
	if err != nil {
		return err
	}

	h.Status, h.Facts, h.Run, h.Started, h.Rebuilt = s.state, f, s.run, f.Last.At, f.Rebuilt
	if s.reasons == "" {
		h.Reasons = status.Of(status.Desired{}, f).Reasons
		return nil
	}
	h.Reasons, err = d.reasons.of(s.reasons)
	return err
}

// HostResults returns the results of the present hosts of a job, by name. Those that it only
// delegates to are left out.
func (r Reader) HostResults(ctx context.Context, job int64) (map[string]HostResult, error) {
	return r.hostResults(ctx, job, "")
}

// HostResultsAmong is HostResults for some hosts.
func (r Reader) HostResultsAmong(ctx context.Context, job int64, among Among) (map[string]HostResult, error) {
	return r.hostResults(ctx, job, " AND "+among.has("h.host"))
}

// HostsAwaitingCheck is HostResults for the hosts with a reason that has model.Reason.Check.
func (r Reader) HostsAwaitingCheck(ctx context.Context, job int64) (map[string]HostResult, error) {
	return r.hostResults(ctx, job, " AND "+outOfSyncInJob+` AND h.reasons LIKE '%"check":true%'`)
}

// HostsAfterUndo is HostResults for the hosts that no run or check has completed since an undo.
func (r Reader) HostsAfterUndo(ctx context.Context, job int64) (map[string]HostResult, error) {
	results, err := r.hostResults(ctx, job, " AND "+outOfSyncInJob)
	maps.DeleteFunc(results, func(_ string, h HostResult) bool {
		return h.Facts.Last.Kind != status.UndoVisit && !h.Facts.Has(model.ReasonUndone) && !h.Facts.Has(model.ReasonUndoReverted)
	})
	return results, err
}

func (r Reader) hostResults(ctx context.Context, job int64, condition string) (map[string]HostResult, error) {
	var d factsDecoder
	scan := func(rows *sql.Rows, name *string, h *HostResult) error { return d.scanResult(rows, h, name) }
	// Without the cast, SQLite prepares the query again at each call.
	results, err := selectKeyed(ctx, r, scan, "SELECT "+resultColumns+", o.name"+hostJobsWithInventories+
		" JOIN hosts o ON o.id = h.host WHERE h.job = CAST($1 AS BIGINT) AND "+currentResult+condition, job)
	maps.DeleteFunc(results, func(_ string, h HostResult) bool { return h.Facts.Last.Kind == status.DelegateVisit })
	return results, err
}

// HostsWithEvent returns the hosts of a job that have an event of a kind.
func (r Reader) HostsWithEvent(ctx context.Context, job int64, kind model.ReasonKind, among Among) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT o.name FROM host_jobs h JOIN hosts o ON o.id = h.host WHERE h.job = $1 AND h.state <> 'ok' AND "+
		"h.events <> '' AND "+among.has("h.host")+" AND "+r.matches("h.events", "$2"), job, containing(`"kind":"`+string(kind)+`"`))
}

// HostJob is a HostResult of any job.
type HostJob struct {
	HostResult
	Job       int64
	ChangedBy string // of the last run's finding, as JSON of events.Cause; only from earlier releases
	Removed   bool   // the job no longer includes the host
}

// HostJobQuery selects rows of host_jobs. Zero fields do not filter.
type HostJobQuery struct {
	Job, Host int64
	Run       string
	OutOfSync bool
	Among     Among
}

// HostJobs returns the results of jobs on hosts. Unless q names a host, it leaves out those
// that are Removed.
func (r Reader) HostJobs(ctx context.Context, q HostJobQuery) ([]HostJob, error) {
	var f filter
	if q.OutOfSync && q.Among == nil {
		f.add(outOfSyncInJob)
	} else if q.OutOfSync {
		f.add("h.state <> 'ok'")
	}
	if q.Job != 0 {
		f.add("h.job = ?", q.Job)
	}
	if q.Among != nil {
		f.add(q.Among.has("h.host"))
	}
	if q.Run != "" {
		f.add("h.job = (SELECT job FROM runs WHERE id = ?) AND h.run = ?", q.Run, q.Run)
	}
	if q.Host != 0 {
		f.add("h.host = ?", q.Host)
	} else {
		f.add(countedResult)
	}

	var d factsDecoder
	scan := func(rows *sql.Rows, h *HostJob) error {
		return d.scanResult(rows, &h.HostResult, &h.Job, &h.ChangedBy, &h.Removed)
	}
	return selectAll(ctx, r, scan, "SELECT "+resultColumns+", h.job, h.changed_by, NOT "+countedResult+hostJobsWithInventories+f.where(), f.args...)
}

// HostsInSync returns the hosts on which each job is in sync, by the job's id.
func (r Reader) HostsInSync(ctx context.Context, among Among) (map[int64][]int64, error) {
	return selectIDsBy[int64](ctx, r, "SELECT h.job, "+joinedIDs("h.host")+hostJobsWithInventories+
		" WHERE h.state = 'ok' AND "+currentResult+" AND "+among.has("h.host")+" GROUP BY h.job")
}

func (r Reader) hostsByJob(ctx context.Context, query string, args ...any) (map[int64][]int64, error) {
	byJob := map[int64][]int64{}
	var job, host int64
	err := r.each(ctx, func(rows *sql.Rows) error {
		err := rows.Scan(&job, &host)
		byJob[job] = append(byJob[job], host)
		return err
	}, query, args...)
	return byJob, err
}

// BriefResult is what the indexing of a run needs to know of every host.
type BriefResult struct {
	Status, Found model.HostStatus
	Run           string
	Settled       bool // it is in sync, and has no events
	Counted       bool // the job includes the host
}

// BriefResults returns the results of a job by host, also those that are not current.
func (r Reader) BriefResults(ctx context.Context, job int64, among Among) (map[int64]BriefResult, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, host *int64, h *BriefResult) error {
		return rows.Scan(host, &h.Status, &h.Found, &h.Run, &h.Settled, &h.Counted)
	}, "SELECT h.host, h.state, h.found, h.run, h.state = 'ok' AND h.events = '', "+countedResult+hostJobsWithInventories+
		" WHERE h.job = $1 AND "+among.has("h.host"), job)
}

// UnreachableResults is HostResults for the hosts that the job's last run could not reach.
func (r Reader) UnreachableResults(ctx context.Context, job int64) (map[string]HostResult, error) {
	return r.hostResults(ctx, job, " AND h.found = 'silent'")
}

// MissedHostsOf returns, by job, the hosts of a run that the job's last run could not reach before
// a time, with some exceptions.
func (r Reader) MissedHostsOf(ctx context.Context, run *IndexedRun, among Among, except []int64, before time.Time) (map[int64][]int64, error) {
	return r.hostsByJob(ctx, `SELECT h.job, h.host FROM host_jobs h WHERE h.found = 'silent' AND `+among.has("h.host")+` AND h.host NOT IN `+idList(except)+`
		AND EXISTS (SELECT 1 FROM set_hosts WHERE host = h.host AND host_set = $1)
		AND coalesce((SELECT ended FROM runs WHERE id = h.run), h.at) < $2`, run.HostSet, before.UnixMilli())
}

// JobHost names a host of PROJECT/JOB.
type JobHost struct{ Job, Host string }

// ResultsOutOfSync returns the results of all jobs that are not in sync. host filters unless it is
// empty.
func (r Reader) ResultsOutOfSync(ctx context.Context, host string) (map[JobHost]HostResult, error) {
	var f filter
	f.add("h.state <> 'ok' AND " + currentResult)
	f.addIf("o.name = ?", host)

	var d factsDecoder
	scan := func(rows *sql.Rows, key *JobHost, h *HostResult) error {
		return d.scanResult(rows, h, &key.Job, &key.Host)
	}
	return selectKeyed(ctx, r, scan, "SELECT "+resultColumns+", j.name, o.name"+hostJobsWithInventories+
		" JOIN jobs j ON j.id = h.job JOIN hosts o ON o.id = h.host"+f.where(), f.args...)
}

// DriftedAndFailed returns the results whose facts alone give one of these two statuses. host
// filters unless it is empty.
func (r Reader) DriftedAndFailed(ctx context.Context, host string) (map[JobHost]model.HostStatus, error) {
	results, err := r.ResultsOutOfSync(ctx, host)
	statuses := map[JobHost]model.HostStatus{}
	for key, h := range results {
		if s := status.Of(status.Desired{}, h.Facts).Status; s == model.HostDrifted || s == model.HostFailed {
			statuses[key] = s
		}
	}
	return statuses, err
}

// HostsStillInInventories returns the hosts of some jobs that have not left their inventory.
func (r Reader) HostsStillInInventories(ctx context.Context, jobs []int64) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], "SELECT DISTINCT h.host"+hostJobsWithInventories+
		" JOIN hosts o ON o.id = h.host WHERE o.inventory <> '' AND h.job IN "+idList(jobs)+" AND "+currentResult)
}

// ServerJobsWithInventory returns the server's jobs that have results with an inventory whose name
// contains a text.
func (r Reader) ServerJobsWithInventory(ctx context.Context, text string) (map[int64]bool, error) {
	return selectMap[int64, bool](ctx, r, `SELECT j.id, TRUE FROM jobs j WHERE j.owner = j.name
		AND EXISTS (SELECT 1 FROM host_jobs h WHERE h.job = j.id AND `+r.matches("h.inventory", "$1")+")", containing(text))
}

// CountHostsWithEvents returns, by job, how many hosts have an event and are not in sync.
func (r Reader) CountHostsWithEvents(ctx context.Context) (map[int64]int, error) {
	return selectMap[int64, int](ctx, r, "SELECT job, count(*) FROM host_jobs WHERE state <> 'ok' AND events <> '' GROUP BY job")
}

package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// AlertStatus returns what a job knows of an alert. Result is "" for a new one.
func (tx *Tx) AlertStatus(ctx context.Context, project, job string, a model.Alert) (model.AlertStatus, error) {
	s := model.AlertStatus{Project: project, Job: job, Fingerprint: a.Fingerprint, StartsAt: a.StartsAt}
	err := eachRow(ctx, tx.q, func(rows *sql.Rows) error { return rows.Scan(&s.Host, &s.Result, &s.Request) },
		"SELECT host, result, request FROM alerts WHERE project = $1 AND job = $2 AND fingerprint = $3 AND starts = $4", project, job, a.Fingerprint, a.StartsAt.UnixMilli())
	return s, err
}

// AlertSeen returns when an alert was last stored.
func (tx *Tx) AlertSeen(ctx context.Context, s model.AlertStatus) (time.Time, error) {
	seen, err := selectValue[int64](ctx, tx.Reader, "SELECT seen FROM alerts WHERE project = $1 AND job = $2 AND fingerprint = $3 AND starts = $4",
		s.Project, s.Job, s.Fingerprint, s.StartsAt.UnixMilli())
	return time.UnixMilli(seen), err
}

// SaveAlertStatus stores the result of a notification that arrived at a time.
func (tx *Tx) SaveAlertStatus(ctx context.Context, s model.AlertStatus, seen time.Time) error {
	return tx.execute(ctx, `INSERT INTO alerts (project, job, fingerprint, starts, host, result, request, seen) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
		ON CONFLICT (project, job, fingerprint, starts) DO UPDATE SET host = excluded.host, result = excluded.result, request = excluded.request, seen = excluded.seen`,
		s.Project, s.Job, s.Fingerprint, s.StartsAt.UnixMilli(), s.Host, string(s.Result), s.Request, seen.UnixMilli())
}

// FiringAlerts returns the hosts and results of a job's unresolved alerts that were reported after a time.
func (tx *Tx) FiringAlerts(ctx context.Context, project, job string, after time.Time) ([]model.AlertStatus, error) {
	return selectAll(ctx, tx.Reader, func(rows *sql.Rows, s *model.AlertStatus) error { return rows.Scan(&s.Host, &s.Result) },
		"SELECT DISTINCT host, result FROM alerts WHERE project = $1 AND job = $2 AND result <> 'resolved' AND seen > $3", project, job, after.UnixMilli())
}

// CoolingHosts returns the hosts for which an alert has a request of a job that is open, or was made
// or started after a time. A closed request that never started counts only until its alert resolves.
func (tx *Tx) CoolingHosts(ctx context.Context, project, job string, after time.Time) ([]string, error) {
	return queryStrings(ctx, tx.q, `SELECT DISTINCT a.host FROM alerts a JOIN requests r ON r.id = a.request WHERE a.project = $1 AND a.job = $2
		AND (`+requestIsOpen+` OR r.begun > $3 OR r.asked > $3 AND a.result <> 'resolved')`, project, job, after.UnixMilli())
}

// AlertsResolved reports whether all alerts of a job's request are resolved.
func (tx *Tx) AlertsResolved(ctx context.Context, q *model.Request) (bool, error) {
	n, err := selectValue[int](ctx, tx.Reader, "SELECT count(*) FROM alerts WHERE project = $1 AND job = $2 AND request = $3 AND result <> 'resolved'", q.Project, q.Job, q.ID)
	return n == 0 && err == nil, err
}

// DeleteAlerts deletes the alerts that were last reported before a time.
func (tx *Tx) DeleteAlerts(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM alerts WHERE seen < $1", before.UnixMilli())
}

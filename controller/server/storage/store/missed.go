package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"time"

	"volant/controller/server/model"
)

// MissedResult is a host that is unreachable because the last run of a server's job missed it.
type MissedResult struct {
	Job     int64
	Host    string
	Started time.Time // of that run
	// WatchedSince is when its watch last changed, or zero unless that has no problem.
	WatchedSince time.Time
}

// MissedResults returns all such hosts.
func (r Reader) MissedResults(ctx context.Context) ([]MissedResult, error) {
	scan := func(rows *sql.Rows, m *MissedResult) error {
		var body string
		if err := rows.Scan(&m.Job, &m.Host, unixMillis{&m.Started}, &body); err != nil || body == "" {
			return err
		}
		var watch model.WatchStatus
		err := json.Unmarshal([]byte(body), &watch)
		m.WatchedSince = watch.Updated
		return err
	}

	// With a parameter, SQLite would prepare the query again each time, to choose a partial index.
	const unreachable = "'" + string(model.HostUnreachable) + "'"
	// The name of a job of the server is its project, a slash and its own name.
	const watch = `coalesce((SELECT w.body FROM watches w WHERE w.host = o.name AND w.project || '/' || w.job = j.name AND NOT w.problem), '')`
	return selectAll(ctx, r, scan, "SELECT h.job, o.name, h.at, "+watch+hostJobsWithInventories+
		" JOIN jobs j ON j.id = h.job JOIN hosts o ON o.id = h.host"+
		" WHERE h.state <> 'ok' AND h.state = "+unreachable+" AND h.found = "+unreachable+" AND j.owner = j.name AND "+currentResult)
}

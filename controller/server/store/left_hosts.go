package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// LeftHosts forgets departures that are older than leftFor, and all but the latest mostLeft.
const (
	leftFor  = 7 * 24 * time.Hour
	mostLeft = 100_000
)

// stillAway matches the rows l of left_hosts whose agent has not connected since. A server of 0.4.0
// does not delete the row when it does. An agent is seen once more when its connection ends.
const stillAway = "NOT EXISTS (SELECT 1 FROM callers c WHERE c.agent = l.agent AND (c.made > l.at OR c.seen > l.at + 60000))"

// LeftHosts returns the hosts that have announced their departure within the last week and have
// not connected since, with the time of the announcement. The names are those of the inventory.
// It does not depend on the caller's permissions: show only names that the caller may view.
func (r Reader) LeftHosts(ctx context.Context) (map[string]time.Time, error) {
	type departure struct {
		name string
		at   time.Time
	}
	scan := func(r *sql.Rows, d *departure) error { return r.Scan(&d.name, unixMillis{&d.at}) }
	rows, err := selectAll(model.Unrestricted(ctx), r, scan, "SELECT name, at FROM left_hosts l WHERE at > $1 AND "+stillAway+" ORDER BY at DESC LIMIT $2",
		time.Now().Add(-leftFor).UnixMilli(), mostLeft)
	left := make(map[string]time.Time, len(rows))
	for _, d := range rows {
		if d.at.After(left[d.name]) {
			left[d.name] = d.at
		}
	}
	return left, err
}

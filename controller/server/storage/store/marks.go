package store

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"volant/controller/server/model"
)

// acknowledgedFor is how long an acknowledgment lasts.
const acknowledgedFor = 90 * 24 * time.Hour

const markIsActive = "(until > $1 OR until = 0 AND at >= $2)"

// MarkExpiry returns when Marks stops returning a mark.
func MarkExpiry(m model.Mark) time.Time {
	return cmp.Or(m.Until, m.At.Add(acknowledgedFor+time.Millisecond))
}

// Marks returns the marks that are active at a time, the latest first.
func (r Reader) Marks(ctx context.Context, now time.Time) ([]model.Mark, error) {
	marks, err := selectAll(ctx, r, func(rows *sql.Rows, m *model.Mark) error {
		return rows.Scan(&m.ID, &m.Key.State, &m.Key.Job, &m.Key.Task, jsonColumn{&m.Key.Hosts}, &m.User, &m.Reason, unixMillis{&m.At}, unixMillis{&m.Until})
	}, "SELECT id, state, job, task, hosts, who, reason, at, until FROM marks WHERE "+markIsActive+" ORDER BY id DESC",
		now.UnixMilli(), now.Add(-acknowledgedFor).UnixMilli())
	if len(marks) == 0 || model.PermissionsFrom(ctx).SeesAll() {
		return marks, err
	}
	// A mark of unreachable hosts may have hosts of other jobs. Without a job, its reason may name any project.
	visible, err := selectMap[string, int](ctx, r, "SELECT name, 1 FROM hosts")
	for i := range marks {
		m := &marks[i]
		m.Key.Hosts = slices.DeleteFunc(m.Key.Hosts, func(host string) bool { return visible[host] == 0 })
		if m.Key.Job == "" {
			m.Reason = ""
		}
	}
	return slices.DeleteFunc(marks, func(m model.Mark) bool { return len(m.Key.Hosts) == 0 }), err
}

// DeleteExpiredMarks returns the number of marks that are left.
func (tx *Tx) DeleteExpiredMarks(ctx context.Context, now time.Time) (int, error) {
	if err := tx.execute(ctx, "DELETE FROM marks WHERE NOT "+markIsActive, now.UnixMilli(), now.Add(-acknowledgedFor).UnixMilli()); err != nil {
		return 0, err
	}
	return selectValue[int](ctx, tx.Reader, "SELECT count(*) FROM marks")
}

// AddMark adds a mark and sets its ID.
func (tx *Tx) AddMark(ctx context.Context, m *model.Mark) (err error) {
	if m.ID, err = tx.nextID(ctx, "marks"); err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO marks (id, state, job, task, hosts, who, reason, at, until)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)`,
		m.ID, string(m.Key.State), m.Key.Job, m.Key.Task, encodeList(m.Key.Hosts), m.User, m.Reason, m.At.UnixMilli(), max(0, m.Until.UnixMilli()))
}

// DeleteMark removes a mark.
func (tx *Tx) DeleteMark(ctx context.Context, id int64) error {
	return tx.execute(ctx, "DELETE FROM marks WHERE id = $1", id)
}

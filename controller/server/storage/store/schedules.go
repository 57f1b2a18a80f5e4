package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"volant/controller/server/model"
)

// ErrFired means that a scheduled time is already recorded, usually by another server.
var ErrFired = errors.New("the scheduled time is already recorded")

// ScheduleCursor is the time up to which a schedule has been handled, and with which settings.
type ScheduleCursor struct {
	Time   time.Time
	Days   string
	Spread time.Duration // negative in a row that 0.2.0 added
}

// ScheduleCursors returns the cursors by schedule name.
func (r Reader) ScheduleCursors(ctx context.Context) (map[string]ScheduleCursor, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, name *string, c *ScheduleCursor) error {
		var seen, spread int64
		err := rows.Scan(name, &seen, &c.Days, &spread)
		c.Time, c.Spread = time.UnixMilli(seen), time.Duration(spread)*time.Millisecond
		return err
	}, "SELECT name, seen, days, spread FROM schedules")
}

// AddSchedule stores the first cursor of a schedule. If there is one, it only fills in an unknown spread.
func (tx *Tx) AddSchedule(ctx context.Context, name string, c ScheduleCursor) error {
	return tx.execute(ctx, `INSERT INTO schedules (name, seen, days, spread) VALUES ($1, $2, $3, $4)
		ON CONFLICT (name) DO UPDATE SET spread = excluded.spread WHERE schedules.spread < 0`, name, c.Time.UnixMilli(), c.Days, c.Spread.Milliseconds())
}

// ChangeSchedule replaces a schedule's cursor, unless another server has already changed its settings.
func (tx *Tx) ChangeSchedule(ctx context.Context, name string, from, to ScheduleCursor) error {
	return tx.execute(ctx, "UPDATE schedules SET seen = $1, days = $2, spread = $3 WHERE name = $4 AND days = $5 AND spread = $6",
		to.Time.UnixMilli(), to.Days, to.Spread.Milliseconds(), name, from.Days, from.Spread.Milliseconds())
}

// RewindSchedule moves a schedule's cursor back and deletes the firings after it.
func (tx *Tx) RewindSchedule(ctx context.Context, name string, to time.Time) error {
	if err := tx.execute(ctx, "DELETE FROM firings WHERE schedule = $1 AND planned > $2", name, to.UnixMilli()); err != nil {
		return err
	}
	return tx.execute(ctx, "UPDATE schedules SET seen = $1 WHERE name = $2", to.UnixMilli(), name)
}

// AddFiring records a firing and advances the schedule's cursor to it. It returns ErrFired for a duplicate.
func (tx *Tx) AddFiring(ctx context.Context, schedule string, f model.Firing, now time.Time) error {
	added, err := tx.modifies(ctx, "INSERT INTO firings (schedule, planned, at, request, why) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
		schedule, f.Time.UnixMilli(), now.UnixMilli(), f.Request, f.Reason)
	if !added {
		return cmp.Or(err, ErrFired)
	}
	return tx.AdvanceSchedule(ctx, schedule, f.Time)
}

// SkippedFirings returns the latest firings of a schedule that requested no run, newest first.
func (r Reader) SkippedFirings(ctx context.Context, schedule string, limit int) ([]model.Firing, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, f *model.Firing) error { return rows.Scan(unixMillis{&f.Time}, &f.Reason) },
		"SELECT planned, why FROM firings WHERE schedule = $1 AND why <> '' ORDER BY planned DESC LIMIT $2", schedule, limit)
}

// DeleteFirings deletes the firings that were scheduled before a time.
func (tx *Tx) DeleteFirings(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM firings WHERE planned < $1", before.UnixMilli())
}

// JobProgress holds when a job first ran and when it last succeeded. A zero time means never.
type JobProgress struct{ FirstRun, LastSuccess time.Time }

// JobProgress returns the progress of the jobs in limits, which maps PROJECT/JOB to the job's own
// limit. Only runs with that limit count as a success, and check runs never do.
func (r Reader) JobProgress(ctx context.Context, limits map[string]string) (map[string]JobProgress, error) {
	const batch = 400
	out := map[string]JobProgress{}
	scan := func(rows *sql.Rows) error {
		var name string
		var p JobProgress
		var pipeline time.Time
		err := rows.Scan(&name, unixMillis{&p.FirstRun}, unixMillis{&p.LastSuccess}, unixMillis{&pipeline})
		if pipeline.After(p.LastSuccess) {
			p.LastSuccess = pipeline
		}
		out[name] = p
		return err
	}
	var values []string
	var args []any
	left := len(limits)
	for name, limit := range limits {
		args = append(args, name, limit)
		values = append(values, fmt.Sprintf("(CAST($%d AS TEXT), CAST($%d AS TEXT))", len(args)-1, len(args)))
		if left--; left > 0 && len(values) < batch {
			continue
		}
		err := eachRow(ctx, r.q, scan, `WITH wanted (name, limited) AS (VALUES `+strings.Join(values, ", ")+`)
			SELECT w.name, coalesce((SELECT r.begun FROM runs r WHERE r.job = j.id ORDER BY r.id LIMIT 1),
				(SELECT min(q.asked) FROM pipelines p JOIN requests q ON q.id = p.id WHERE p.project || '/' || p.job = w.name)),
				(SELECT r.ended FROM runs r WHERE r.job = j.id AND r.state IN ('ok', 'changed') AND NOT r.checked AND r.command <> 'undo' AND r.limited = w.limited ORDER BY r.id DESC LIMIT 1),
				(SELECT max(p.succeeded) FROM pipelines p WHERE p.project || '/' || p.job = w.name)
			FROM wanted w LEFT JOIN jobs j ON j.name = w.name`, args...)
		if err != nil {
			return nil, fmt.Errorf("reading the last success of jobs: %w", err)
		}
		values, args = nil, nil
	}
	return out, nil
}

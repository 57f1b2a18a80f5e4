package store

import (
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
	Spread time.Duration // negative in a row that a5dd2967 added
}

// ScheduleCursors returns the cursors by schedule name.
func (r Reader) ScheduleCursors(ctx context.Context) (map[string]ScheduleCursor, error) {
	out := map[string]ScheduleCursor{}
	err := eachRow(ctx, r.q, func(rows *sql.Rows) error {
		var name, days string
		var seen, spread int64
		err := rows.Scan(&name, &seen, &days, &spread)
		out[name] = ScheduleCursor{time.UnixMilli(seen), days, time.Duration(spread) * time.Millisecond}
		return err
	}, "SELECT name, seen, days, spread FROM schedules")
	if err != nil {
		return nil, fmt.Errorf("reading schedules: %w", err)
	}
	return out, nil
}

// AddSchedule stores the first cursor of a schedule. If there is one, it only fills in an unknown spread.
func (t *Tx) AddSchedule(ctx context.Context, name string, c ScheduleCursor) error {
	_, err := t.sql.ExecContext(ctx, `INSERT INTO schedules (name, seen, days, spread) VALUES ($1, $2, $3, $4)
		ON CONFLICT (name) DO UPDATE SET spread = excluded.spread WHERE schedules.spread < 0`, name, c.Time.UnixMilli(), c.Days, c.Spread.Milliseconds())
	return err
}

// ChangeSchedule replaces a schedule's cursor, unless another server has already changed its settings.
func (t *Tx) ChangeSchedule(ctx context.Context, name string, from, to ScheduleCursor) error {
	_, err := t.sql.ExecContext(ctx, "UPDATE schedules SET seen = $1, days = $2, spread = $3 WHERE name = $4 AND days = $5 AND spread = $6",
		to.Time.UnixMilli(), to.Days, to.Spread.Milliseconds(), name, from.Days, from.Spread.Milliseconds())
	return err
}

// RewindSchedule moves a schedule's cursor back and deletes the firings after it.
func (t *Tx) RewindSchedule(ctx context.Context, name string, to time.Time) error {
	if _, err := t.sql.ExecContext(ctx, "DELETE FROM firings WHERE schedule = $1 AND planned > $2", name, to.UnixMilli()); err != nil {
		return err
	}
	_, err := t.sql.ExecContext(ctx, "UPDATE schedules SET seen = $1 WHERE name = $2", to.UnixMilli(), name)
	return err
}

// AddFiring records a firing and advances the schedule's cursor to it. It returns ErrFired for a duplicate.
func (t *Tx) AddFiring(ctx context.Context, schedule string, f model.Firing, now time.Time) error {
	added, err := t.sql.ExecContext(ctx, "INSERT INTO firings (schedule, planned, at, request, why) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
		schedule, f.Time.UnixMilli(), now.UnixMilli(), f.Request, f.Reason)
	if err != nil {
		return err
	}
	if n, err := added.RowsAffected(); err != nil {
		return err
	} else if n == 0 {
		return ErrFired
	}
	_, err = t.sql.ExecContext(ctx, "UPDATE schedules SET seen = $1 WHERE name = $2 AND seen < $1", f.Time.UnixMilli(), schedule)
	return err
}

// SkippedFirings returns the latest firings of a schedule that requested no run, newest first.
func (r Reader) SkippedFirings(ctx context.Context, schedule string, limit int) ([]model.Firing, error) {
	var out []model.Firing
	err := eachRow(ctx, r.q, func(rows *sql.Rows) error {
		var planned int64
		var reason string
		err := rows.Scan(&planned, &reason)
		out = append(out, model.Firing{Time: time.UnixMilli(planned), Reason: reason})
		return err
	}, "SELECT planned, why FROM firings WHERE schedule = $1 AND why <> '' ORDER BY planned DESC LIMIT $2", schedule, limit)
	if err != nil {
		return nil, fmt.Errorf("reading skipped firings: %w", err)
	}
	return out, nil
}

// DeleteFirings deletes the firings that were scheduled before a time.
func (t *Tx) DeleteFirings(ctx context.Context, before time.Time) error {
	_, err := t.sql.ExecContext(ctx, "DELETE FROM firings WHERE planned < $1", before.UnixMilli())
	return err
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
		var first, last, pipeline sql.NullInt64
		err := rows.Scan(&name, &first, &last, &pipeline)
		last.Int64 = max(last.Int64, pipeline.Int64)
		var p JobProgress
		if first.Int64 > 0 {
			p.FirstRun = time.UnixMilli(first.Int64)
		}
		if last.Int64 > 0 {
			p.LastSuccess = time.UnixMilli(last.Int64)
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

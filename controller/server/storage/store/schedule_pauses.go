package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"time"

	"volant/controller/server/model"
)

// SchedulePause is the current or the last pause of a schedule.
type SchedulePause struct {
	Project, Job string
	Key, Name    string // of the schedule
	model.Pause
	Resumed time.Time // zero while it is paused
	// Schedules are those that the job had when it last had this one. They are nil once the pause
	// has outlived its schedule.
	Schedules []KnownSchedule
}

// KnownSchedule identifies a schedule within its job.
type KnownSchedule struct {
	Key  string `json:"key"`
	Name string `json:"name,omitempty"`
}

// SchedulePauses returns the pauses of all schedules, current ones first.
func (r Reader) SchedulePauses(ctx context.Context) ([]SchedulePause, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, p *SchedulePause) error {
		return rows.Scan(&p.Project, &p.Job, &p.Key, &p.Name, &p.Who, &p.Reason, unixMillis{&p.Since}, unixMillis{&p.Resumed}, jsonColumn{&p.Schedules})
	}, "SELECT project, job, schedule, name, who, reason, since, resumed, schedules FROM schedule_pauses ORDER BY resumed > 0, since DESC")
}

// SetSchedulePause stores a pause in place of those with the same key or name.
func (tx *Tx) SetSchedulePause(ctx context.Context, p SchedulePause) error {
	err := tx.execute(ctx, "DELETE FROM schedule_pauses WHERE project = $1 AND job = $2 AND (schedule = $3 OR name <> '' AND name = $4)", p.Project, p.Job, p.Key, p.Name)
	if err != nil {
		return err
	}
	schedules, _ := json.Marshal(p.Schedules) // strings always encode
	return tx.execute(ctx, "INSERT INTO schedule_pauses (project, job, schedule, name, who, reason, since, resumed, schedules) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
		p.Project, p.Job, p.Key, p.Name, p.Who, p.Reason, p.Since.UnixMilli(), millisOrZero(p.Resumed), string(schedules))
}

// AdvanceSchedule moves a schedule's cursor forward to a time, without a firing.
func (tx *Tx) AdvanceSchedule(ctx context.Context, name string, to time.Time) error {
	return tx.execute(ctx, "UPDATE schedules SET seen = $1 WHERE name = $2 AND seen < $1", to.UnixMilli(), name)
}

func millisOrZero(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

package api

import (
	"cmp"
	"context"
	"time"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/controller/server/work/runspec"
	"volant/controller/server/work/scheduler"
)

const upcomingTimes = 5

// Schedule is a schedule of a job.
type Schedule struct {
	ID       string          `json:"id" doc:"The schedule name, or a digest if it has none"`
	Name     string          `json:"name,omitempty"`
	At       string          `json:"at,omitempty" doc:"The local time of a single run, as volant.yml has it"`
	Limit    string          `json:"limit,omitempty"`
	Vars     any             `json:"vars,omitempty" doc:"Values whose names suggest a secret are masked"`
	Every    float64         `json:"every_seconds,omitempty"`
	Cron     string          `json:"cron,omitempty"`
	Days     string          `json:"days,omitempty" enum:"any,both"`
	Zone     string          `json:"time_zone,omitempty"`
	Check    bool            `json:"check"`
	Spread   float64         `json:"spread_seconds,omitempty"`
	Missed   string          `json:"missed" enum:"skip,once"`
	Within   float64         `json:"within_seconds,omitempty"`
	Overlap  string          `json:"overlap" enum:"skip,queue,cancel"`
	CatchUp  float64         `json:"catch_up_seconds,omitempty"`
	Upcoming List[time.Time] `json:"upcoming" doc:"The next five scheduled times"`
	Pause
}

// SkippedTime is a scheduled time at which no run was requested.
type SkippedTime struct {
	ScheduledAt time.Time `json:"scheduled_at"`
	Reason      string    `json:"reason"`
}

func scheduleOf(s scheduler.Times) Schedule {
	seconds := func(d yamlfile.Duration) float64 { return time.Duration(d).Seconds() }
	return Schedule{
		Every: seconds(s.Every), Cron: s.Cron, Days: string(s.Days), Zone: s.Zone, Check: s.Check, Spread: seconds(s.Spread),
		Missed: cmp.Or(string(s.Missed), "skip"), Within: seconds(s.Within), Overlap: cmp.Or(string(s.Overlap), "skip"), CatchUp: seconds(s.CatchUp),
		ID: s.ID(), Name: s.Name, At: s.At, Limit: s.Limit.Value, Vars: runspec.Masked("", s.Vars), Upcoming: s.Times, Pause: pauseOf(s.Paused),
	}
}

// ScheduleInput names a schedule.
type ScheduleInput struct {
	JobInput
	Schedule string `path:"schedule" doc:"The id of the schedule"`
}

func (v *v2) schedules() {
	const path = "POST /jobs/{project}/{job}/schedules/{schedule}"
	act(v, op(path+"/pause", "pause-schedule", "Pause a schedule"), func(ctx context.Context, in *struct {
		ScheduleInput
		Body *Reason
	},
	) error {
		return v.Scheduler.Pause(ctx, in.Project, in.Job, in.Schedule, in.Body.text())
	})
	act(v, op(path+"/resume", "resume-schedule", "Resume a schedule"), func(ctx context.Context, in *ScheduleInput) error {
		return v.Scheduler.Resume(ctx, in.Project, in.Job, in.Schedule)
	})
	listInOrder(v, op("GET /jobs/{project}/{job}/skipped", "list-skipped-times", "List the latest scheduled times that requested no run"), func(ctx context.Context, in *JobPage) ([]SkippedTime, error) {
		j, err := v.job(ctx, in.JobInput)
		if err != nil {
			return nil, err
		}
		list, err := v.Scheduler.Skipped(ctx, in.Project, j)
		return each(list, func(f model.Firing) SkippedTime { return SkippedTime{f.Time, f.Reason} }), err
	})
}

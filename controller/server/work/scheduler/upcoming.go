package scheduler

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// Times is a schedule with the next times at which it fires.
type Times struct {
	*jobs.Schedule
	Times  []time.Time  // in the schedule's zone
	Paused *model.Pause // only Schedules sets it; a paused schedule has no times
}

// Schedules is Upcoming from now on, with the pauses.
func (s *Scheduler) Schedules(ctx context.Context, project string, j *jobs.Job, n int) ([]Times, error) {
	pauses, err := s.DB.SchedulePauses(ctx)
	out := Upcoming(project, j, s.Now(), n)
	for i, e := range entriesOf(project, j) {
		if out[i].Paused = e.paused(pauses); out[i].Paused != nil {
			out[i].Times = nil
		}
	}
	return out, err
}

// Upcoming returns up to n times after now for each schedule of a job.
func Upcoming(project string, j *jobs.Job, now time.Time, n int) []Times {
	var out []Times
	for _, e := range entriesOf(project, j) {
		t := Times{Schedule: e.Schedule}
		for at := now; len(t.Times) < n; {
			if at = e.next(at); at.IsZero() {
				break
			}
			t.Times = append(t.Times, at)
		}
		out = append(out, t)
	}
	return out
}

// NextTimes returns when each job is scheduled next, by PROJECT/JOB. Paused schedules do not count.
func (s *Scheduler) NextTimes(ctx context.Context) (map[string]time.Time, error) {
	pauses, err := s.DB.SchedulePauses(ctx)
	out, now := map[string]time.Time{}, s.Now()
	for _, e := range s.entries() {
		name := e.project + "/" + e.job.Name
		if at := e.next(now); !at.IsZero() && e.paused(pauses) == nil && (out[name].IsZero() || at.Before(out[name])) {
			out[name] = at
		}
	}
	return out, err
}

// PausedSchedules returns the number of paused schedules of each job that has any, by PROJECT/JOB.
func (s *Scheduler) PausedSchedules(ctx context.Context) (map[string]int, error) {
	pauses, err := s.DB.SchedulePauses(ctx)
	if len(pauses) == 0 {
		return nil, err
	}
	out := map[string]int{}
	for _, e := range s.entries() {
		if e.paused(pauses) != nil {
			out[e.project+"/"+e.job.Name]++
		}
	}
	return out, nil
}

// Skipped returns the latest firings of each schedule of a job that requested no run, newest first.
func (s *Scheduler) Skipped(ctx context.Context, project string, j *jobs.Job) ([]model.Firing, error) {
	var out []model.Firing
	for _, e := range entriesOf(project, j) {
		skipped, err := s.DB.SkippedFirings(ctx, e.name, 5)
		if err != nil {
			return nil, err
		}
		out = append(out, skipped...)
	}
	slices.SortStableFunc(out, func(a, b model.Firing) int { return b.Time.Compare(a.Time) })
	return out, nil
}

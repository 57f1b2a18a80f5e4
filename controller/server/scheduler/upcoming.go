package scheduler

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
)

// Times is a schedule with the next times at which it fires.
type Times struct {
	*jobs.Schedule
	Times []time.Time // in the schedule's zone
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

// Next returns the first time after now at which a job is scheduled, or the zero time.
func Next(project string, j *jobs.Job, now time.Time) (next time.Time) {
	for _, e := range entriesOf(project, j) {
		if at := e.next(now); !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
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

package scheduler

import (
	"cmp"
	"context"
	"slices"
	"time"

	"volant/controller/project/yamlfile"
	"volant/controller/server/setup/jobs"
)

// Success describes the last success of a scheduled job. Check runs do not count.
type Success struct {
	Last   time.Time // when a run on all hosts of the job last succeeded; zero for never
	Missed int       // scheduled times since then, up to maxMissed
}

const maxMissed = 10

// Successes returns the Success of each job with a recurring schedule that changes all its hosts,
// by PROJECT/JOB. The times of a schedule count from the end of its last pause.
func (s *Scheduler) Successes(ctx context.Context) (map[string]Success, error) {
	entries := slices.DeleteFunc(s.entries(), func(e entry) bool { return e.Check || e.job.Check || e.At != "" || e.Limit.Value != "" })
	limits := map[string]string{}
	for _, e := range entries {
		limits[e.project+"/"+e.job.Name] = e.job.Limit
	}
	progress, err := s.DB.JobProgress(ctx, limits)
	if err != nil {
		return nil, err
	}
	pauses, err := s.DB.SchedulePauses(ctx)
	if err != nil {
		return nil, err
	}
	out, now := map[string]Success{}, s.Now()
	for _, e := range entries {
		name := e.project + "/" + e.job.Name
		p, missed := progress[name], out[name].Missed
		if since := cmp.Or(p.LastSuccess, p.FirstRun); !since.IsZero() && e.paused(pauses) == nil {
			if resumed := e.lastPause(pauses).Resumed; resumed.After(since) {
				since = resumed
			}
			missed = max(missed, e.countTimes(since, now))
		}
		out[name] = Success{Last: p.LastSuccess, Missed: missed}
	}
	return out, nil
}

// countTimes counts the scheduled times between since and now that are inside the job's maintenance windows.
func (e entry) countTimes(since, now time.Time) int {
	n := 0
	for range 1000 { // most may be outside the windows
		since = e.next(since)
		if since.IsZero() || !since.Before(now) || n == maxMissed {
			break
		}
		if len(e.job.Windows) == 0 || slices.ContainsFunc(e.job.Windows, func(w yamlfile.At[jobs.Window]) bool { return w.Value.Open(since) }) {
			n++
		}
	}
	return n
}

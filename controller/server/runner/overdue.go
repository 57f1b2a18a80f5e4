package runner

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/yamlfile"
)

// Success is how a job that runs by itself has done, check mode left out.
type Success struct {
	Last   time.Time // when a run on all of its hosts last went through; zero for never
	Missed int       // planned times since then, up to mostMissed
}

// mostMissed is how far planned times are counted.
const mostMissed = 10

// Successes are those of all jobs with schedules, by PROJECT/JOB.
func (r *Runner) Successes(ctx context.Context) (map[string]Success, error) {
	out := map[string]Success{}
	now := r.Now()
	for _, p := range r.plans() {
		if p.Check || p.job.Check {
			continue
		}
		name := p.project + "/" + p.job.Name
		s, known := out[name]
		since := s.Last
		if !known {
			var last, first int64
			err := r.DB.Read().QueryRowContext(ctx, `SELECT coalesce((SELECT r.ended FROM runs r WHERE r.job = j.id AND r.state IN ('ok', 'changed') AND NOT r.checked AND r.limited = j.limited ORDER BY r.id DESC LIMIT 1), 0),
				coalesce((SELECT r.begun FROM runs r WHERE r.job = j.id ORDER BY r.id LIMIT 1), 0)
				FROM (SELECT id, CAST($1 AS TEXT) AS limited FROM jobs WHERE name = $2) j`, p.job.Limit, name).Scan(&last, &first)
			if err != nil && !errors.Is(err, sql.ErrNoRows) {
				return nil, fmt.Errorf("reading the last success of a job: %w", err)
			}
			if last > 0 {
				s.Last = time.UnixMilli(last)
				since = s.Last
			} else if first > 0 {
				since = time.UnixMilli(first)
			}
		}
		if !since.IsZero() {
			s.Missed = max(s.Missed, p.missed(since, now))
		}
		out[name] = s
	}
	return out, nil
}

// missed counts the planned times between two others at which the job may run.
func (p planned) missed(since, now time.Time) int {
	n := 0
	for range 1000 { // most may be outside the windows
		since = p.Next(p.name(), since)
		if since.IsZero() || !since.Before(now) || n == mostMissed {
			break
		}
		if len(p.job.Windows) == 0 || slices.ContainsFunc(p.job.Windows, func(w yamlfile.At[jobs.Window]) bool { return w.Value.Open(since) }) {
			n++
		}
	}
	return n
}

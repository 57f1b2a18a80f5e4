package runner

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/jobs"
)

// scheduler is who asks for runs of schedules.
const scheduler = "schedule"

// ByItself tells whether a run was asked for by nobody, but by a schedule or a push.
func ByItself(who string) bool { return who == scheduler || who == pushes }

const (
	// planEvery is how often the schedules are looked at at least: volant.yml may have
	// changed.
	planEvery = 30 * time.Second
	// missedAfter is how late a run may begin before its time counts as missed.
	missedAfter = time.Minute
	keepFirings = 400 * 24 * time.Hour
)

// planned is a schedule of a job.
type planned struct {
	project string
	job     *jobs.Job
	*jobs.Schedule
}

// name tells schedules apart, also after the file was changed elsewhere.
func (p planned) name() string {
	return fmt.Sprintf("%s/%s %s%s %s %v", p.project, p.job.Name, time.Duration(p.Every), p.Cron, p.Zone, p.Check)
}

// plans are the schedules of all jobs.
func (r *Runner) plans() []planned {
	var out []planned
	for _, p := range r.Projects() {
		for _, j := range p.Jobs {
			for i := range j.Schedules {
				out = append(out, planned{p.Name, j, &j.Schedules[i]})
			}
		}
	}
	return out
}

// reconnectsOnly is a topic that nobody notifies. Its listeners wake when PostgreSQL is back.
const reconnectsOnly = "reconnects"

// Schedule asks for runs when their time has come, until ctx ends.
func (r *Runner) Schedule(ctx context.Context) {
	back, stop := r.DB.Listen(reconnectsOnly)
	defer stop()
	for {
		r.schedules.begins(r.Now())
		next, failed := r.Now().Add(planEvery), false
		for _, p := range r.plans() {
			at, err := r.due(ctx, p)
			if err != nil && ctx.Err() == nil {
				r.report("A schedule cannot be followed", err, "schedule", p.name())
				failed = true
			}
			if err == nil && !at.IsZero() && at.Before(next) {
				next = at
			}
		}
		if failed { // it stays late
			next = r.Now().Add(again)
		} else {
			r.schedules.next(next)
		}
		select {
		case <-time.After(max(0, next.Sub(r.Now()))):
		case <-back:
		case <-ctx.Done():
			return
		}
	}
}

// due asks for what a schedule wants by now, and returns when it comes next.
func (r *Runner) due(ctx context.Context, p planned) (next time.Time, err error) {
	if err := r.Cluster.CheckClock(); err != nil { // it would fire early, or undo what others fired
		return next, err
	}
	now := r.Now()
	name := p.name()
	var seen int64
	err = r.DB.Read().QueryRowContext(ctx, "SELECT seen FROM schedules WHERE name = $1", name).Scan(&seen)
	since := time.UnixMilli(seen)
	if err == nil && since.Sub(now) > clockMaySlip {
		if since, err = now, r.setBack(ctx, name, now); err != nil {
			return next, err
		}
	}
	switch {
	case errors.Is(err, sql.ErrNoRows): // a new one does not make up for the past
		return p.Next(name, now), r.set(ctx, "INSERT INTO schedules (name, seen) VALUES ($1, $2) ON CONFLICT DO NOTHING", name, now.UnixMilli())
	case err != nil:
		return next, fmt.Errorf("reading the schedules: %w", err)
	}
	var last time.Time // the latest that has come
	skipped := 0
	for next = p.Next(name, since); !next.IsZero() && !next.After(now); next = p.Next(name, next) {
		if !last.IsZero() {
			skipped++
		}
		last = next
	}
	if last.IsZero() {
		return next, nil
	}
	return next, r.fire(ctx, p, name, last, skipped)
}

// clockMaySlip is how far a clock may be set back without a planned time coming twice.
const clockMaySlip = time.Hour

// setBack forgets what a schedule did while the clock was wrong and far ahead. Else it would
// do nothing until that time comes.
func (r *Runner) setBack(ctx context.Context, name string, now time.Time) error {
	r.Log.Warn("The clock was set back; a schedule goes on from now", "schedule", name)
	err := r.DB.Write(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM firings WHERE schedule = $1 AND planned > $2", name, now.UnixMilli()); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "UPDATE schedules SET seen = $1 WHERE name = $2", now.UnixMilli(), name)
		return err
	})
	if err != nil {
		return fmt.Errorf("writing to the schedules: %w", err)
	}
	return nil
}

// errFired says that a planned time was noted before.
var errFired = errors.New("this time was noted already")

// fire asks for the run of a planned time. The time and the request are noted together, so
// that a server that is killed loses none and doubles none.
func (r *Runner) fire(ctx context.Context, p planned, name string, at time.Time, skipped int) error {
	note := func(tx *sql.Tx, request int64, why string) error {
		done, err := tx.ExecContext(ctx, "INSERT INTO firings (schedule, planned, at, request, why) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
			name, at.UnixMilli(), r.Now().UnixMilli(), request, why)
		if err != nil {
			return err
		}
		if n, err := done.RowsAffected(); n == 0 || err != nil {
			return cmp.Or(err, errFired)
		}
		_, err = tx.ExecContext(ctx, "UPDATE schedules SET seen = $1 WHERE name = $2 AND seen < $1", at.UnixMilli(), name)
		return err
	}
	earlier := ""
	if skipped == 1 {
		earlier = " The time before was missed, too."
	} else if skipped > 1 {
		earlier = fmt.Sprintf(" %d earlier times were missed, too.", skipped)
	}
	why, err := "", error(nil)
	late := r.Now().Sub(at)
	if r.DB.Shared() { // a time at which the server waited for PostgreSQL is not missed
		late -= r.schedules.late(r.Now())
	}
	if late > missedAfter && (p.Missed != "once" || p.Within > 0 && late > time.Duration(p.Within)) {
		why = "The server did not run at that time." + earlier
	} else if why, err = r.overlap(ctx, p, at); err != nil {
		return ignoring(err, errFired)
	}
	if why == "" {
		_, err := r.ask(auth.With(ctx, &auth.Person{Name: scheduler, Role: auth.Operator}), p.project, p.job.Name, Options{Check: p.Check},
			"Planned for "+at.Format("2 January 15:04 MST")+"."+earlier, func(tx *sql.Tx, request int64) error { return note(tx, request, "") })
		m, ok := errors.AsType[Mistake](err)
		if !ok {
			return ignoring(err, errFired)
		}
		why = string(m)
	}
	r.Log.Warn("A planned run does not begin", "project", p.project, "job", p.job.Name, "planned", at, "reason", why)
	return ignoring(r.DB.Write(ctx, func(tx *sql.Tx) error { return note(tx, 0, why) }), errFired)
}

func ignoring(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

// overlap says why a run must not be asked for while another of the job is open, and does
// what the schedule wants of that one.
func (r *Runner) overlap(ctx context.Context, p planned, at time.Time) (why string, err error) {
	open, err := r.Open(ctx)
	if err != nil {
		return "", err
	}
	var fired bool // by another server, whose run is then among the open ones
	err = r.DB.Read().QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM firings WHERE schedule = $1 AND planned = $2)", p.name(), at.UnixMilli()).Scan(&fired)
	if fired || err != nil {
		return "", cmp.Or(err, errFired)
	}
	for _, q := range open {
		if q.Project != p.project || q.Job != p.job.Name {
			continue
		}
		equal := q.Options.Check == (p.Check || p.job.Check) && q.Options.Limit == "" && len(q.Options.Answers) == 0
		switch {
		case q.State != Running && equal: // equal runs that wait are one
			return "The one before still waits.", nil
		case q.State != Running: // somebody asked for another one
		case p.Overlap == "cancel":
			if err := ignoring(r.stop(ctx, q, q.Error), errTwice); err != nil {
				r.Log.Warn("A run cannot be interrupted for the next one", "run", q.Run, "error", err)
			}
		case p.Overlap != "queue":
			return "The one before still runs.", nil
		}
	}
	return "", nil
}

// Firing is a time at which a job was to run.
type Firing struct {
	Planned time.Time
	Request int64
	Why     string // nothing ran
}

// Skipped are the latest planned times of a job at which nothing ran.
func (r *Runner) Skipped(ctx context.Context, project, job string) (out []Firing, err error) {
	for _, p := range r.plans() {
		if p.project != project || p.job.Name != job {
			continue
		}
		rows, err := r.DB.Read().QueryContext(ctx, "SELECT planned, request, why FROM firings WHERE schedule = $1 AND why <> '' ORDER BY planned DESC LIMIT 5", p.name())
		if err != nil {
			return nil, fmt.Errorf("reading the schedules: %w", err)
		}
		for rows.Next() {
			var f Firing
			var at int64
			if err := rows.Scan(&at, &f.Request, &f.Why); err != nil {
				return nil, errors.Join(fmt.Errorf("reading the schedules: %w", err), rows.Close())
			}
			f.Planned = time.UnixMilli(at)
			out = append(out, f)
		}
		if err := errors.Join(rows.Err(), rows.Close()); err != nil {
			return nil, fmt.Errorf("reading the schedules: %w", err)
		}
	}
	return out, nil
}

// Coming are the next times of a schedule of a job.
type Coming struct {
	*jobs.Schedule
	Times []time.Time // in its zone
}

// shownTimes is how many a page shows.
const shownTimes = 5

// Coming tells when a job runs by itself.
func (r *Runner) Coming(project, job string) []Coming {
	var out []Coming
	for _, p := range r.plans() {
		if p.project != project || p.job.Name != job {
			continue
		}
		c := Coming{Schedule: p.Schedule}
		for at := r.Now(); len(c.Times) < shownTimes; {
			if at = p.Next(p.name(), at); at.IsZero() {
				break
			}
			c.Times = append(c.Times, at)
		}
		out = append(out, c)
	}
	return out
}

// Forget removes planned times and requests that are long past.
func (r *Runner) Forget(ctx context.Context, now time.Time) error {
	limit := now.Add(-keepFirings).UnixMilli()
	if err := r.set(ctx, "DELETE FROM firings WHERE planned < $1", limit); err != nil {
		return err
	}
	return r.set(ctx, "DELETE FROM requests WHERE asked < $1 AND state NOT IN ('asked', 'waiting', 'running')", limit)
}

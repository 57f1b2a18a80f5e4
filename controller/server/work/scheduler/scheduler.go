// Package scheduler requests runs at the times that the schedules of jobs name. Every server runs
// a scheduler. A scheduled time is recorded in the transaction that adds its request, so it fires
// once, however many servers there are and whenever they stop.
//
// A time that is skipped or rejected is recorded too, with the reason. The name of a schedule in
// the database must stay the same across releases, or servers of two releases would each fire it.
//
// Package jobs defines the schedules. Package dispatch implements Config.Submit, which adds the
// request and decides about an overlap with the previous run. Package reconcile requests the runs
// of [CatchUps].
package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
)

const (
	// reloadInterval is the longest time between two passes: volant.yml may have changed.
	reloadInterval = 30 * time.Second
	retryInterval  = 5 * time.Second
	// missedAfter is how long after a scheduled time a server may start and still fire it.
	missedAfter = time.Minute
	// maxClockStep is how far the clock may be set back without a scheduled time firing twice.
	maxClockStep    = time.Hour
	firingRetention = 400 * 24 * time.Hour
)

// MaxDelay is the delay above which users are warned that runs start late.
const MaxDelay = time.Minute

// Config holds the dependencies of a Scheduler.
type Config struct {
	DB  *store.DB
	Log *slog.Logger
	Now func() time.Time
	// Jobs yields each job with the name of its project.
	Jobs iter.Seq2[string, *jobs.Job]
	// JobsChanged receives when Jobs may have changed. A new schedule starts when it is first seen.
	JobsChanged <-chan struct{}
	// Submit requests a run. It calls record in the transaction that adds the request, and an error
	// from record aborts it. If the run is not admitted, Submit has no effect and returns the reason.
	Submit func(ctx context.Context, run model.ScheduledRun, record func(tx *store.Tx, request int64) error) (rejected string, err error)
	// CheckClock fails while this server's clock disagrees with the database's.
	CheckClock func() error
}

// Scheduler fires schedules. It is safe for concurrent use.
type Scheduler struct {
	Config
	due atomic.Pointer[time.Time] // when the next pass must have finished; nil before Run
	// runningSince is the start of the current pass, or of the first of the failed passes before it.
	// Time spent on other schedules or waiting for the database does not make a firing missed.
	runningSince time.Time
	warned       map[string]bool // schedules whose warning has been logged
}

// New returns a scheduler, which does nothing until Run is called.
func New(c Config) *Scheduler { return &Scheduler{Config: c} }

// entry is one schedule of a job.
type entry struct {
	*jobs.Schedule
	project string
	job     *jobs.Job
	// name is the key in the database. Servers of all releases must agree on it, or they would fire
	// the same time separately.
	name string
	// seed determines the spread. A change of the limit or the variables does not move the times.
	seed string
	// duplicate means that another schedule of the job has the same name, and so the same cursor.
	duplicate bool
}

func entriesOf(project string, j *jobs.Job) []entry {
	out, seen := make([]entry, len(j.Schedules)), map[string]int{}
	for i := range j.Schedules {
		s := &j.Schedules[i]
		job := project + "/" + j.Name + " "
		out[i] = entry{s, project, j, job + s.Key(), job + s.Timing(), false}
		if first, ok := seen[out[i].name]; ok {
			out[first].duplicate, out[i].duplicate = true, true
		}
		seen[out[i].name] = i
	}
	return out
}

func (s *Scheduler) entries() []entry {
	var out []entry
	for project, j := range s.Jobs {
		out = append(out, entriesOf(project, j)...)
	}
	return out
}

func (e entry) next(after time.Time) time.Time { return e.Next(e.seed, after) }

func (e entry) run(reason string) model.ScheduledRun {
	run := model.ScheduledRun{Project: e.project, Job: e.job.Name, Check: e.Check, Overlap: string(e.Overlap), Reason: reason}
	if e.Distinct() {
		run.Schedule = e.ID()
	}
	return run
}

// cursorAt spells out the default of days. A stored cursor without it is from a release that
// required both day fields, so the days that only one of them matches were not missed.
func (e entry) cursorAt(at time.Time) store.ScheduleCursor {
	days := e.Days
	if days == "" && jobs.NeedsDays(e.Cron) {
		days = jobs.DaysAny
	}
	return store.ScheduleCursor{Time: at, Days: string(days), Spread: time.Duration(e.Spread).Truncate(time.Millisecond)}
}

// Run fires schedules until ctx is canceled.
func (s *Scheduler) Run(ctx context.Context) error {
	reconnected, stop := s.DB.Listen("reconnects") // never notified, but listeners wake when PostgreSQL is back
	defer stop()
	s.due.Store(new(s.Now()))
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		case <-s.JobsChanged:
		case <-reconnected:
		}
		next, err := s.pass(ctx)
		s.logFailure(ctx, err)
		timer.Reset(next.Sub(s.Now()))
	}
}

func (s *Scheduler) logFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !errors.Is(err, store.ErrUnavailable) { // the heartbeat logs an outage once
		s.Log.Error("Scheduling failed", "error", err)
	}
}

func (s *Scheduler) logWarnings(entries []entry) {
	warned := map[string]bool{}
	for _, e := range entries {
		if text := e.Warning(); text != "" {
			warned[e.name] = true
			if !s.warned[e.name] {
				s.Log.Warn("A schedule needs attention", "project", e.project, "job", e.job.Name, "warning", text)
			}
		}
	}
	s.warned = warned
}

// Delay is how long the scheduler has been behind.
func (s *Scheduler) Delay() time.Duration {
	if due := s.due.Load(); due != nil {
		return max(0, s.Now().Sub(*due))
	}
	return 0
}

// pass fires what is due and returns the time of the next pass.
func (s *Scheduler) pass(ctx context.Context) (time.Time, error) {
	now := s.Now()
	if s.runningSince.IsZero() {
		s.runningSince = now
	}
	next, err := s.fireDue(ctx, now)
	if err != nil {
		return s.Now().Add(retryInterval), err
	}
	s.runningSince = time.Time{}
	s.due.Store(&next)
	return next, nil
}

func (s *Scheduler) fireDue(ctx context.Context, now time.Time) (next time.Time, err error) {
	next = now.Add(reloadInterval)
	entries := s.entries()
	s.logWarnings(entries)
	err = s.carryPauses(ctx)
	if len(entries) == 0 { // no run is late because of an error
		s.logFailure(ctx, err)
		return next, nil
	}
	if err != nil { // an edited schedule would fire although it is paused
		return next, err
	}
	if err := s.CheckClock(); err != nil { // it would fire early, or rewind what others fired
		return next, err
	}
	cursors, err := s.cursors(ctx, entries, now)
	if err != nil {
		return next, err
	}
	for _, e := range entries {
		at, ferr := s.advance(ctx, e, cursors[e.name], now)
		if ferr != nil { // it must not hold up the other schedules
			err = fmt.Errorf("firing %q: %w", e.name, ferr)
		} else if !at.IsZero() && at.Before(next) {
			next = at
		}
	}
	return next, err
}

// advance fires a schedule if it is due, and returns its next time. If its days or spread have
// changed, the old settings apply up to now and the new ones from now on.
func (s *Scheduler) advance(ctx context.Context, e entry, c store.ScheduleCursor, now time.Time) (time.Time, error) {
	changed := e.cursorAt(now)
	if changed.Days == c.Days && changed.Spread == c.Spread || e.duplicate {
		return s.fireLatest(ctx, e, c.Time, now, s.runningSince)
	}
	old, settings := e, *e.Schedule
	old.Schedule, settings.Days, settings.Spread = &settings, cmp.Or(jobs.Days(c.Days), jobs.DaysBoth), yamlfile.Duration(c.Spread)
	if _, err := s.fireLatest(ctx, old, c.Time, now, s.runningSince); err != nil {
		return time.Time{}, err
	}
	if c.Time.After(now) {
		changed.Time = c.Time
	}
	changed.Time = changed.Time.Add(e.Offset(e.seed) - old.Offset(e.seed))
	if err := s.DB.Update(ctx, func(tx *store.Tx) error { return tx.ChangeSchedule(ctx, e.name, c, changed) }); err != nil {
		return time.Time{}, err
	}
	return s.fireLatest(ctx, e, changed.Time, now, changed.Time) // a time that a smaller spread moves into the past was not missed
}

// fireLatest fires the last scheduled time in (cursor, now], if there is one, and returns the next.
func (s *Scheduler) fireLatest(ctx context.Context, e entry, cursor, now, runningSince time.Time) (next time.Time, err error) {
	var last time.Time
	count := 0
	for next = e.next(cursor); !next.IsZero() && !next.After(now); next = e.next(next) {
		last = next
		count++
	}
	if count > 0 {
		err = s.fire(ctx, e, last, runningSince.Sub(last), count-1)
	}
	if errors.Is(err, store.ErrFired) {
		err = nil
	}
	return next, err
}

// cursors returns the cursor of each schedule. A new schedule starts now. So does one that fired
// while the clock was far ahead, which would otherwise wait for that time.
func (s *Scheduler) cursors(ctx context.Context, entries []entry, now time.Time) (map[string]store.ScheduleCursor, error) {
	cursors, err := s.DB.ScheduleCursors(ctx)
	if err != nil {
		return nil, err
	}
	var writes []func(*store.Tx) error
	for _, e := range entries {
		c, known := cursors[e.name]
		if !known || c.Spread < 0 {
			first := e.cursorAt(now)
			c.Spread = first.Spread
			if !known {
				c = first
			}
			writes = append(writes, func(tx *store.Tx) error { return tx.AddSchedule(ctx, e.name, first) })
		}
		firedOnce := e.At != "" && e.next(c.Time.Add(-time.Millisecond)).Equal(c.Time)
		if c.Time.Sub(now) > maxClockStep+c.Spread && !firedOnce {
			s.Log.Warn("The clock was set back; the schedule continues from now", "schedule", e.name)
			c.Time = now
			writes = append(writes, func(tx *store.Tx) error { return tx.RewindSchedule(ctx, e.name, now) })
		}
		cursors[e.name] = c
	}
	for batch := range slices.Chunk(writes, 200) { // other writers wait for each transaction
		err := s.DB.Update(ctx, func(tx *store.Tx) error {
			for _, write := range batch {
				if err := write(tx); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("storing schedules: %w", err)
		}
	}
	return cursors, nil
}

package scheduler

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// start is half past midnight on a Saturday.
var start = time.Date(2026, 1, 3, 0, 30, 0, 0, time.UTC)

// fixture is a scheduler with a manual clock and a queue that collects what it admits.
type fixture struct {
	*Scheduler
	t      *testing.T
	now    time.Time
	jobs   []*jobs.Job
	runs   []model.ScheduledRun
	reject string
	fail   error
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newFixture(t *testing.T, schedules string) *fixture {
	t.Helper()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	f := &fixture{t: t, now: start}
	f.Scheduler = New(Config{
		DB: db, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return f.now }, CheckClock: func() error { return nil },
		Jobs: func(yield func(string, *jobs.Job) bool) {
			for _, j := range f.jobs {
				if !yield("infra", j) {
					return
				}
			}
		},
		Submit: func(ctx context.Context, run model.ScheduledRun, record func(*store.Tx, int64) error) (string, error) {
			if f.reject != "" || f.fail != nil {
				return f.reject, f.fail
			}
			err := db.Update(ctx, func(tx *store.Tx) error { return record(tx, int64(len(f.runs)+1)) })
			if err == nil {
				f.runs = append(f.runs, run)
			}
			return "", err
		},
	})
	f.schedule(schedules)
	return f
}

func (f *fixture) schedule(schedules string) {
	f.t.Helper()
	f.define("site: {playbook: site.yml, schedules: " + schedules + "}")
}

func (f *fixture) define(list string) {
	f.t.Helper()
	dir := f.t.TempDir()
	must(f.t, os.WriteFile(filepath.Join(dir, "site.yml"), nil, 0o600), os.WriteFile(filepath.Join(dir, jobs.Name), []byte("jobs: {"+list+"}"), 0o600))
	file, invalid, err := jobs.Read(dir)
	must(f.t, append(invalid, err)...)
	f.jobs = file.Jobs
}

// expect sets the clock to a time after start, runs the scheduler and checks the total of runs.
func (f *fixture) expect(after time.Duration, runs int) {
	f.t.Helper()
	f.now = start.Add(after)
	for range 2 { // the second pass must find nothing
		_, err := f.pass(f.t.Context())
		must(f.t, err)
	}
	if len(f.runs) != runs {
		f.t.Fatalf("at %s: got runs %+v, want %d", f.now, f.runs, runs)
	}
}

func (f *fixture) expectSkipped(reasons ...string) {
	f.t.Helper()
	got, err := f.Skipped(f.t.Context(), "infra", f.jobs[0])
	must(f.t, err)
	if !slices.EqualFunc(got, reasons, func(f model.Firing, reason string) bool { return f.Reason == reason }) {
		f.t.Errorf("got skipped firings %+v, want %q", got, reasons)
	}
}

func TestScheduledTimeFiresOnce(t *testing.T) {
	f := newFixture(t, `{cron: "30 3 * * *", zone: Europe/Berlin, check: true}`)
	f.expect(2*time.Hour+time.Second, 0) // a new schedule ignores the past
	f.expect(26*time.Hour, 1)
	f.expect(26*time.Hour+time.Minute, 1)
	f.expect(75*time.Hour, 1) // the server was down for two nights
	if run := f.runs[0]; !run.Check || run.Reason != "Scheduled for 4 January 03:30 CET." {
		t.Errorf("got %+v, want a check run that names its time", run)
	}
	f.expectSkipped("No server was running at that time. 1 earlier time was missed.")
	if c := Upcoming("infra", f.jobs[0], f.now, 5); len(c) != 1 || len(c[0].Times) != 5 || c[0].Times[0].Format("15:04") != "03:30" {
		t.Errorf("got %+v, want five times at 03:30", c)
	}
}

func TestMissedPolicy(t *testing.T) {
	for policy, runs := range map[string]int{"skip": 0, "once": 1, "once, within: 45m": 1, "once, within: 20m": 0} {
		t.Run(policy, func(t *testing.T) {
			f := newFixture(t, "{every: 1h, missed: "+policy+"}")
			f.expect(0, 0)
			f.expect(10*time.Hour, runs)
			if runs == 0 {
				f.expectSkipped("No server was running at that time. 9 earlier times were missed.")
			} else if want := "Scheduled for 3 January 10:00 UTC. 9 earlier times were missed."; f.runs[0].Reason != want {
				t.Errorf("got reason %q, want %q", f.runs[0].Reason, want)
			}
		})
	}
}

// A server that read the cursor before another one fired must add neither a run nor a skip.
func TestSecondServerDoesNotFire(t *testing.T) {
	f := newFixture(t, "{every: 1h}")
	f.expect(0, 0)
	f.expect(30*time.Minute, 1)
	for _, f.reject = range []string{"", "The previous run is still queued."} {
		if err := f.fire(t.Context(), f.entries()[0], f.now, 0, 0); !errors.Is(err, store.ErrFired) || len(f.runs) != 1 {
			t.Errorf("got %v and %d runs, want ErrFired and 1 run", err, len(f.runs))
		}
	}
	f.expectSkipped()
}

func TestRejectedFiringIsRecorded(t *testing.T) {
	f := newFixture(t, "{every: 1h}")
	f.expect(0, 0)
	f.reject = "The window is closed."
	f.expect(30*time.Minute, 0)
	f.reject = ""
	f.expect(30*time.Minute+time.Second, 0)
	f.expectSkipped("The window is closed.")
	must(t, f.Prune(t.Context(), f.now.Add(firingRetention+time.Hour)))
	f.expectSkipped()
}

// A time at which the database failed fires when it works again, and counts as a delay until then.
func TestFailedFiringIsRetried(t *testing.T) {
	f := newFixture(t, "{every: 1h}")
	f.expect(30*time.Minute-time.Second, 0)
	f.fail = errors.New("disk full")
	for _, delay := range []time.Duration{0, 10 * time.Minute} {
		f.now = start.Add(30*time.Minute + delay)
		if _, err := f.pass(t.Context()); !errors.Is(err, f.fail) || f.Delay() != delay {
			t.Errorf("got %v and delay %s, want the failure and %s", err, f.Delay(), delay)
		}
	}
	f.fail = nil
	f.expect(41*time.Minute, 1)
	if f.Delay() != 0 {
		t.Errorf("got delay %s, want none", f.Delay())
	}
}

// A clock that was a day ahead stops no schedule, and a correction by minutes repeats no run.
func TestClockSetBack(t *testing.T) {
	f := newFixture(t, "{every: 1h, missed: once}")
	f.expect(0, 0)
	f.expect(30*time.Minute, 1)
	f.expect(25*time.Minute, 1)
	f.expect(30*time.Minute, 1)
	f.expect(24*time.Hour, 2)
	f.expect(40*time.Minute, 2)
	f.expect(90*time.Minute, 3)
	f.expect(24*time.Hour-30*time.Minute, 4) // also at the time that fired early
}

func TestTimeBeforeARestoreDoesNotFire(t *testing.T) {
	for schedule, delay := range map[string]time.Duration{
		`{cron: "30 1 * * *", zone: UTC}`:               8 * time.Second,
		`{cron: "30 1 * * *", zone: UTC, missed: once}`: 5 * time.Hour,
	} {
		f := newFixture(t, schedule)
		f.expect(0, 0)
		must(t, f.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.NoteRestore(t.Context(), start.Add(time.Hour+delay)) }))
		f.expect(time.Hour+delay, 0)
		f.expectSkipped("The database was restored since, so this time may already have had its run.")
		f.expect(25*time.Hour, 1)
	}
}

package runner

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/auth"
)

// plan looks after the schedules at a time, and returns how many requests there are then.
func plan(t *testing.T, r *Runner, now *time.Time, at time.Time) int {
	t.Helper()
	*now = at
	for range 2 { // the second look finds nothing new
		for _, p := range r.plans() {
			if _, err := r.due(t.Context(), p); err != nil {
				t.Fatal(err)
			}
		}
	}
	all, err := r.requests(t.Context(), "id > 0 ORDER BY id")
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

// TestDue: a planned time begins one run, and none of the past.
func TestDue(t *testing.T) {
	r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml, schedules: [{cron: \"30 3 * * *\", zone: Europe/Berlin, check: true}]}\n")
	day := time.Date(2026, 1, 3, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		at   time.Time
		want int
	}{
		{day.Add(3 * time.Hour), 0},                 // a new schedule
		{day.Add(26*time.Hour + 30*time.Minute), 1}, // 03:30 in Berlin
		{day.Add(26*time.Hour + 31*time.Minute), 1}, // still that one
		{day.Add(75 * time.Hour), 1},                // the server was down for two nights: left out
	} {
		if got := plan(t, r, now, c.at); got != c.want {
			t.Errorf("at %s there are %d requests, want %d", c.at, got, c.want)
		}
	}
	q := r.stateOf(t, 1)
	if q.Who != scheduler || !q.Options.Check || q.Reason != "Planned for 4 January 03:30 CET." {
		t.Errorf("the request: %+v", q)
	}
	skipped, err := r.Skipped(t.Context(), "infra", "site")
	if err != nil || len(skipped) != 1 || skipped[0].Why != "The server did not run at that time. The time before was missed, too." {
		t.Errorf("what was left out: %+v, %v", skipped, err)
	}
	if c := r.Coming("infra", "site"); len(c) != 1 || len(c[0].Times) != shownTimes || c[0].Times[0].Format("15:04") != "03:30" {
		t.Errorf("what comes: %+v", c)
	}
}

// TestMissed: what was missed is left out, or made up for once, if it is not too late.
func TestMissed(t *testing.T) {
	for missed, want := range map[string]struct {
		requests int
		text     string
	}{
		"missed: skip":              {0, "The server did not run at that time. 9 earlier times were missed, too."},
		"missed: once":              {1, "Planned for 3 January 10:00 UTC. 9 earlier times were missed, too."},
		"missed: once, within: 45m": {1, "Planned for 3 January 10:00 UTC. 9 earlier times were missed, too."},
		"missed: once, within: 20m": {0, "The server did not run at that time. 9 earlier times were missed, too."},
	} {
		r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml, schedules: {every: 1h, "+missed+"}}\n")
		begin := time.Date(2026, 1, 3, 0, 30, 0, 0, time.UTC)
		plan(t, r, now, begin)
		if got := plan(t, r, now, begin.Add(10*time.Hour)); got != want.requests {
			t.Errorf("%s: after ten hours there are %d requests, want %d", missed, got, want.requests)
		}
		var text string
		if err := r.DB.Read().QueryRowContext(t.Context(), "SELECT f.why || coalesce(q.reason, '') FROM firings f LEFT JOIN requests q ON q.id = f.request").Scan(&text); err != nil || text != want.text {
			t.Errorf("%s: on record is %q, %v", missed, text, err)
		}
	}
}

// TestFiredOnce: a planned time counts once, also where a server was killed before it noted
// how far it had come, or where there are two.
func TestFiredOnce(t *testing.T) {
	r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml, schedules: {every: 1h, overlap: queue}}\n")
	begin := time.Date(2026, 1, 3, 0, 30, 0, 0, time.UTC)
	plan(t, r, now, begin)
	plan(t, r, now, begin.Add(30*time.Minute))
	if err := r.set(t.Context(), "UPDATE requests SET state = 'over'"); err != nil {
		t.Fatal(err)
	}
	if err := r.set(t.Context(), "UPDATE schedules SET seen = $1", begin.UnixMilli()); err != nil {
		t.Fatal(err)
	}
	if got := plan(t, r, now, begin.Add(31*time.Minute)); got != 1 {
		t.Errorf("one planned time has %d runs", got)
	}
}

// TestClockSetBack: a clock that was a day ahead for a while stops no schedule. One that is
// corrected by minutes has no run begin twice.
func TestClockSetBack(t *testing.T) {
	r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml, schedules: {every: 1h, overlap: queue, missed: once}}\n")
	begin := time.Date(2026, 1, 3, 0, 30, 0, 0, time.UTC)
	plan(t, r, now, begin)
	over := func() {
		t.Helper()
		if err := r.set(t.Context(), "UPDATE requests SET state = 'over'"); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		after time.Duration
		want  int
	}{
		{30 * time.Minute, 1},
		{25 * time.Minute, 1},
		{30 * time.Minute, 1},
		{24 * time.Hour, 2},
		{40 * time.Minute, 2},
		{90 * time.Minute, 3},
		{24*time.Hour - 30*time.Minute, 4}, // also at a time that was noted by mistake
	} {
		if got := plan(t, r, now, begin.Add(c.after)); got != c.want {
			t.Errorf("after %s there are %d requests, want %d", c.after, got, c.want)
		}
		over()
	}
}

// TestScheduleObeys: a schedule does not change hosts outside the windows of its job, and
// waits while runs are paused; what waits together is one run.
func TestScheduleObeys(t *testing.T) {
	r, ana, now := queue(t, "jobs:\n  site: {playbook: site.yml, windows: [\"sat 01:00-05:00 UTC\"], schedules: {every: 1h}}\n")
	begin := time.Date(2026, 1, 3, 0, 30, 0, 0, time.UTC) // a Saturday
	plan(t, r, now, begin.Add(-time.Hour))
	if got := plan(t, r, now, begin.Add(-30*time.Minute)); got != 0 { // midnight
		t.Errorf("outside the window there are %d requests", got)
	}
	if skipped, err := r.Skipped(t.Context(), "infra", "site"); err != nil || len(skipped) != 1 || !strings.Contains(skipped[0].Why, "windows") {
		t.Errorf("what was left out: %+v, %v", skipped, err)
	}
	admin := auth.With(t.Context(), &auth.Person{Name: "ben", Role: auth.Administrator})
	if err := r.SetPause(admin, true, "the network is down"); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Ask(ana, "infra", "site", Options{Check: true, Limit: "web1"}, ""); err != nil { // is another one
		t.Fatal(err)
	}
	for hour := 1; hour <= 3; hour++ {
		if got := plan(t, r, now, begin.Add(time.Duration(hour)*time.Hour-30*time.Minute)); got != 2 {
			t.Errorf("after %d hours of a pause there are %d requests", hour, got)
		}
		steps(t, r)
	}
	if q := r.stateOf(t, 2); q.State != Waiting {
		t.Errorf("during a pause the run is %s", q.State)
	}
	*now = now.Add(time.Second)
	urgent, err := r.Ask(admin, "infra", "site", Options{Limit: "web1", Anyway: true}, "the gateway needs its route")
	if err != nil {
		t.Fatal(err)
	}
	steps(t, r)
	if q := r.stateOf(t, urgent.ID); q.State == Waiting {
		t.Error("what an administrator asks for during a pause waits, too")
	}
	if err := r.set(t.Context(), "UPDATE requests SET state = 'over' WHERE id = $1", urgent.ID); err != nil {
		t.Fatal(err)
	}
	if err := r.SetPause(admin, false, ""); err != nil {
		t.Fatal(err)
	}
	steps(t, r)
	if a, b := r.stateOf(t, 1), r.stateOf(t, 2); a.State == Waiting && b.State == Waiting {
		t.Error("after the pause both runs wait")
	}
}

// TestLate: a scheduler is late when its time has come and nothing happens.
func TestLate(t *testing.T) {
	r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml}\n")
	late := func(when string, want time.Duration) {
		t.Helper()
		if got := r.Late(); got != want {
			t.Errorf("%s it is late by %s, want %s", when, got, want)
		}
	}
	late("at first", 0)
	r.Awaited()
	*now = now.Add(2 * time.Minute)
	late("before it begins", 2*time.Minute)
	r.schedules.begins(*now)
	late("while it works", 2*time.Minute)
	r.schedules.next(now.Add(planEvery))
	late("afterwards", 0)
	*now = now.Add(time.Hour + planEvery)
	late("when it is stuck", time.Hour)
}

// TestOverlap: what becomes of a time at which the run before goes on.
func TestOverlap(t *testing.T) {
	for overlap, want := range map[string]int{"skip": 1, "queue": 2, "cancel": 2} {
		r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml, schedules: {every: 1h, overlap: "+overlap+"}}\n")
		begin := time.Date(2026, 1, 3, 0, 30, 0, 0, time.UTC)
		plan(t, r, now, begin)
		plan(t, r, now, begin.Add(30*time.Minute))
		if err := r.set(t.Context(), "UPDATE requests SET state = 'running', begun = $1", now.UnixMilli()); err != nil {
			t.Fatal(err)
		}
		for n := range 2 { // a second one that would wait is the same
			if got := plan(t, r, now, begin.Add(time.Duration(n+1)*time.Hour+30*time.Minute)); got != want {
				t.Errorf("%s: %d requests, want %d", overlap, got, want)
			}
		}
	}
}

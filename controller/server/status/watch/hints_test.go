package watch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/budget"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/storetest"
	"volant/metrics"
)

var site = Name{"infra", "site"}

// fixture is a service whose clock the test sets. It stands in for the executor.
type fixture struct {
	*Service
	t       *testing.T
	now     time.Time
	here    map[Name]string
	content string
	refusal error
	checks  []string // the hosts of each, separated by spaces
	fail    chan error
}

func newFixture(t *testing.T, hosts ...string) *fixture {
	t.Helper()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, now: time.Now(), here: map[Name]string{site: "a"}, fail: make(chan error)}
	f.Service = New(Config{DB: db, Jobs: f, Budget: budget.New(func() time.Time { return f.now }), Changes: &runindex.Counter{}, Metrics: metrics.NewServer("").Watch, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() {
		f.work.Wait()
		if db.Close() != nil {
			t.Error("closing the database failed")
		}
	})
	storetest.Exec(t, db, "INSERT INTO jobs (name, run, at, owner) VALUES ($1, '', 0, $1)", site.String())
	f.ranOn(hosts...)
	f.after(0)
	return f
}

func (f *fixture) ranOn(hosts ...string) {
	for _, name := range hosts {
		storetest.Exec(f.t, f.DB, "INSERT INTO hosts (name, first_seen, last_seen) VALUES ($1, 0, 0)", name)
		storetest.Exec(f.t, f.DB, "INSERT INTO host_jobs (job, host, state, since, at, run) SELECT j.id, h.id, 'ok', 0, 0, '' FROM jobs j, hosts h WHERE h.name = $1", name)
	}
}

func (f *fixture) WatchedHere(context.Context) (map[Name]string, error) { return f.here, nil }

func (f *fixture) WatchedContent(context.Context, string, string) (string, error) {
	return f.content, nil
}

func (f *fixture) Listen(ctx context.Context, _, _ string, _ func(io.Writer, io.Reader) error) error {
	if ctx.Err() != nil { // a replaced listener must not take the failure of the next
		return ctx.Err()
	}
	select {
	case err := <-f.fail:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *fixture) SubmitCheck(_ context.Context, _, _ string, hosts []string) (int64, []string, error) {
	f.Budget.Spend(site.String(), hosts)
	if f.refusal != nil {
		return 0, hosts, f.refusal
	}
	f.checks = append(f.checks, strings.Join(hosts, " "))
	return f.request(model.ByWatch, hosts...), hosts, nil
}

func (f *fixture) HostsOfRun(q *model.Request) map[string]bool {
	return map[string]bool{q.Options.Hosts[0]: true}
}

// request stores a running request.
func (f *fixture) request(by model.RequesterKind, hosts ...string) int64 {
	s := model.RunSpec{Project: site.Project, Job: site.Job, Requester: model.Trigger(by), Options: model.Options{Hosts: hosts}}
	storetest.Exec(f.t, f.DB, "INSERT INTO requests (project, job, state, who, reason, asked, spec) VALUES ('infra', 'site', 'running', $1, '', 0, $2)", string(by), s.Encode())
	open, err := f.DB.OpenRequests(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	return open[len(open)-1].ID
}

func (f *fixture) finish() { storetest.Exec(f.t, f.DB, "UPDATE requests SET state = 'over'") }

// after advances the clock and makes a pass.
func (f *fixture) after(d time.Duration) {
	f.t.Helper()
	f.now = f.now.Add(d)
	if err := f.pass(f.t.Context(), f.now); err != nil {
		f.t.Fatal(err)
	}
}

// print passes output of the listener to the service.
func (f *fixture) print(format string, args ...any) {
	f.t.Helper()
	if err := f.jobs[site].listener.read(strings.NewReader(fmt.Sprintf(format, args...)), func() {}); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) hint(host string, serial int) {
	f.print(`{"host": %q, "hint": {"registered": true, "serial": %d, "watched": 2}}`, host, serial)
}

func (f *fixture) expect(when string, checks ...string) {
	f.t.Helper()
	if !slices.Equal(f.checks, checks) {
		f.t.Errorf("%s: got the checks %q, want %q", when, f.checks, checks)
	}
	f.checks = nil
}

func (f *fixture) status(host string) (s model.WatchStatus) {
	f.t.Helper()
	list, err := f.DB.WatchStatuses(f.t.Context(), "", "", host)
	if err != nil {
		f.t.Fatal(err)
	}
	return append(list, s)[0]
}

func TestFirstHintIsCheckedAtOnceAndLaterOnesTogether(t *testing.T) {
	f := newFixture(t)
	f.hint("a", 1)
	f.after(0)
	f.hint("c", 1)
	f.after(time.Second)
	f.hint("b", 1)
	f.hint("reverted", 1)
	f.after(time.Second)
	f.expect("during the first check", "a")
	f.hint("a", 0)
	f.hint("reverted", 0)
	f.finish()
	f.after(0)
	f.expect("after it", "c b")
}

func TestHangingCheckDelaysOnlyItsOwnHosts(t *testing.T) {
	f := newFixture(t)
	f.hint("hangs", 1)
	f.after(0)
	f.expect("at first", "hangs")
	storetest.Exec(t, f.DB, "UPDATE requests SET begun = $1", f.now.UnixMilli())
	f.hint("hangs", 2)
	f.hint("b", 1)
	f.after(5 * time.Second)
	f.expect("within the usual time of a check")
	f.after(6 * time.Second)
	f.expect("after it", "b")
	f.finish()
	f.after(0)
	f.expect("after both have ended", "hangs")
}

func TestHintsWaitForARunOnTheirHost(t *testing.T) {
	f := newFixture(t)
	f.request(model.BySchedule, "a")
	f.request(model.BySchedule, "b")
	for _, host := range []string{"a", "b", "c"} {
		f.hint(host, 1)
	}
	f.after(0)
	f.expect("during the runs", "c")
	f.finish()
	f.after(0)
	f.after(time.Second) // the longest that an agent holds a hint back
	f.expect("before the registrations of the runs can have arrived")
	f.hint("a", 0) // the run had changed it
	f.after(settleFor)
	f.expect("after the runs", "b")
}

func TestCheckAfterAnEventAlsoServesTheHint(t *testing.T) {
	f := newFixture(t)
	f.request(model.ByWatch, "a")
	f.hint("a", 1)
	f.after(0)
	f.finish()
	f.after(0)
	f.after(time.Second)
	f.hint("a", 0)
	f.after(settleFor)
	f.expect("after the check of the event")
}

func TestHintThatOutlastsItsCheckIsAProblem(t *testing.T) {
	f := newFixture(t, "a")
	f.hint("a", 1)
	f.after(time.Second)
	f.finish()
	for _, want := range []string{"", model.ProblemUnchecked} {
		f.after(2 * clearWithin)
		if got := f.status("a").Problem; got != want {
			t.Errorf("expected the problem %q, got %q", want, got)
		}
	}
}

func TestHintThatStaysIsCheckedThreeTimes(t *testing.T) {
	f := newFixture(t, "a")
	f.hint("a", 1)
	for range 12 {
		f.after(retryFinished)
		f.finish()
	}
	f.expect("with one hint", "a", "a", "a")
	if !strings.Contains(f.status("a").Problem, "checks have not reached") {
		t.Errorf("got %+v, want a problem about the checks", f.status("a"))
	}
	f.refusal = model.UserError("token: a value is required.")
	f.hint("a", 2)
	f.after(time.Second)
	if !strings.Contains(f.status("a").Problem, "token: a value is required.") {
		t.Errorf("got %+v, want the refusal", f.status("a"))
	}
	f.refusal = nil
	f.after(retryFinished)
	f.expect("after a refusal", "a")
}

func TestStatusSaysUntilWhenACheckIsDelayed(t *testing.T) {
	f := newFixture(t, "a")
	for i := range budget.QuickRuns {
		f.hint("a", i+1)
		f.after(storeEvery)
		f.finish()
	}
	want := f.now.Add(budget.FirstPause).Truncate(time.Second)
	f.hint("a", budget.QuickRuns+1)
	f.after(storeEvery)
	if !f.status("a").DelayedUntil.Equal(want) {
		t.Errorf("got %+v, want a delay until %s", f.status("a"), want)
	}
	f.after(budget.FirstPause)
	if !f.status("a").DelayedUntil.IsZero() {
		t.Errorf("got %+v, want no delay after the pause", f.status("a"))
	}
}

func TestFleetLimitDelaysHints(t *testing.T) {
	f := newFixture(t)
	for i := range 3 * budget.MaxHosts {
		f.hint(fmt.Sprint("h", i), 1)
	}
	for range 4 {
		f.after(0)
		f.finish()
	}
	if len(f.checks) != 2 {
		t.Errorf("got %d checks at once, want 2", len(f.checks))
	}
	f.after(budget.MaxHosts * budget.HostPeriod)
	if hosts := strings.Fields(strings.Join(f.checks, " ")); len(hosts) != 3*budget.MaxHosts {
		t.Errorf("got checks of %d hosts, want %d", len(hosts), 3*budget.MaxHosts)
	}
}

func TestHostWithoutASetIsCheckedThreeTimesIfTheJobHasRunThere(t *testing.T) {
	f := newFixture(t, "a")
	f.print("noise\n" + `{"host": "a", "hint": {}}` + "\n" + `{"host": "other", "hint": {}}`)
	for range 12 {
		f.after(retryFinished)
		f.finish()
	}
	f.expect("without sets", "a", "a", "a")
	if f.status("a").Problem == "" || f.status("other").Host != "" {
		t.Errorf("got %+v and %+v, want a problem and no status", f.status("a"), f.status("other"))
	}
}

func TestStatusIsWrittenWhenItChanges(t *testing.T) {
	f := newFixture(t, "a")
	f.hint("a", 0)
	f.after(storeEvery)
	first := f.status("a")
	f.hint("a", 1)
	f.after(storeEvery)
	if first.Watched != 2 || !f.status("a").Updated.Equal(first.Updated) {
		t.Errorf("got %+v and then %+v, want 2 resources and one write", first, f.status("a"))
	}
	storetest.Exec(t, f.DB, "DELETE FROM host_jobs")
	f.after(refreshAfter)
	if f.status("a").Host != "" {
		t.Error("want no status for a host that has left the job")
	}
}

func TestAnotherErrorDoesNotRestartAnOutage(t *testing.T) {
	f := newFixture(t, "a")
	f.print(`{"host": "a", "problem": "The connection was lost.", "unreachable": true}`)
	f.after(storeEvery)
	first := f.status("a")
	f.print(`{"host": "a", "problem": "The login has failed.", "unreachable": true}`)
	f.after(20 * time.Second)
	if s := f.status("a"); !s.Unreachable || s.Problem == first.Problem || !s.Updated.Equal(first.Updated) {
		t.Errorf("got %+v and then %+v, want another problem with the same time", first, s)
	}
}

func TestListenerIsReplaced(t *testing.T) {
	f := newFixture(t, "a")
	j := f.jobs[site]
	replaced := func(why string, d time.Duration, want bool) {
		t.Helper()
		before := j.listener
		f.after(d)
		if (j.listener != before) != want {
			t.Fatalf("%s: got replaced = %v, want %v", why, !want, want)
		}
	}
	f.content = "b"
	replaced("soon after a commit", refreshAfter, false)
	replaced("later", ageForNewContent, true)
	f.here[site] = "b"
	replaced("with another inventory", 0, true)
	f.ranOn("b")
	replaced("with a new host", refreshAfter, true)
	replaced("with a host that it never reports", refreshAfter, false)
	replaced("by age", maxAge, true)
	for _, pause := range []time.Duration{firstRestart, 2 * firstRestart} {
		f.fail <- errors.New("exit status 1")
		<-j.listener.done
		f.after(0)
		replaced("during the pause", pause-1, false)
		replaced("after the pause", 1, true)
	}
	if !strings.Contains(f.status("a").Problem, "exit status 1") {
		t.Errorf("got %+v, want the listener's failure", f.status("a"))
	}
	clear(f.here)
	f.after(0)
	<-j.listener.done
}

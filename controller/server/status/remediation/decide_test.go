package remediation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

// world applies decisions to its own facts. Its clock moves only in wait.
type world struct {
	Facts
	t     *testing.T
	state State
	last  Decision
}

func newWorld(t *testing.T) *world {
	return &world{t: t, Facts: Facts{
		Now: time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC), Rules: Rules{Grace: 5 * time.Minute, HostsAtATime: 1, MaxRepeats: 2}, Total: 2,
		Findings: map[string]Finding{}, Requests: map[int64]Request{},
	}}
}

func (w *world) drift(host string, tasks ...string) {
	f, ok := w.Findings[host]
	if !ok || f.Status != model.HostDrifted {
		f.Since = w.Now
	}
	f.Status, f.Run, f.Tasks = model.HostDrifted, w.Now.String(), tasks
	w.Findings[host] = f
	w.wait(0)
}

func (w *world) wait(d time.Duration) {
	w.Now = w.Now.Add(d)
	w.last = Decide(w.state, w.Facts)
	w.state = w.last.State
}

// after waits, and expects the hosts that are due.
func (w *world) after(d time.Duration, due ...string) {
	w.t.Helper()
	w.wait(d)
	if !slices.Equal(w.last.Due, due) {
		w.t.Fatalf("expected %q to be due, got %q with %+v", due, w.last.Due, w.state.Statuses("", ""))
	}
}

// request adds a queued repair or check.
func (w *world) request(host string, check bool) *model.Request {
	q, h := &model.Request{ID: int64(len(w.Requests) + 1), State: model.RequestQueued}, w.state[host]
	if check {
		h.Check = q.ID
	} else {
		h.Request = q.ID
	}
	w.Requests[q.ID], w.state[host] = Request{Request: q, Succeeded: true}, h
	return q
}

// repair runs a remediation and its check, which finds some tasks drifted.
func (w *world) repair(host string, left ...string) {
	w.t.Helper()
	w.request(host, false).State = model.RequestFinished
	delete(w.Findings, host)
	w.after(time.Second)
	if !slices.Equal(w.last.Verify, []string{host}) {
		w.t.Fatalf("expected a check of %s, got %q", host, w.last.Verify)
	}
	check := w.request(host, true)
	w.after(time.Second)
	w.Requests[check.ID] = Request{Request: check, RunStarted: w.Now, Succeeded: true}
	if left != nil {
		w.drift(host, left...)
	}
	check.State = model.RequestFinished
	w.wait(0)
}

func (w *world) expectStop(text string, hosts ...string) {
	w.t.Helper()
	for reason, stopped := range w.last.Stops {
		if strings.Contains(reason, text) && slices.Equal(stopped, hosts) {
			w.after(48 * time.Hour)
			if len(w.last.Stops) > 0 {
				w.t.Errorf("expected one report of the stop, got %v", w.last.Stops)
			}
			return
		}
	}
	w.t.Fatalf("expected a stop of %q with %q, got %v", hosts, text, w.last.Stops)
}

func TestGraceStartsWhenDriftIsSeenAndWhenItGrows(t *testing.T) {
	w := newWorld(t)
	w.Findings["a"] = Finding{Status: model.HostDrifted, Since: w.Now.AddDate(0, -1, 0), Tasks: []string{"motd"}}
	w.after(0)
	if !w.last.Next.Equal(w.Now.Add(5 * time.Minute)) {
		t.Errorf("expected a full grace period for old drift, got %s", w.last.Next)
	}
	w.after(4 * time.Minute)
	w.drift("a", "motd", "sshd")
	w.after(time.Minute)
	w.drift("b", "motd")
	w.after(4*time.Minute, "a")
	w.after(time.Minute, "a", "b")
	w.request("a", false)
	w.after(time.Hour)
}

func TestSuspensionCancelsAndIsFollowedByGrace(t *testing.T) {
	mark := func(w *world, m model.Mark) {
		f := w.Findings["a"]
		f.Marks = []model.Mark{m}
		w.Findings["a"] = f
	}
	wait := func(w *world, why string) {
		f := w.Findings["a"]
		f.Wait = why
		w.Findings["a"] = f
	}
	for want, suspend := range map[string]func(*world){
		"acknowledged": func(w *world) { mark(w, model.Mark{At: w.Now}) },
		"silenced":     func(w *world) { mark(w, model.Mark{Until: w.Now.AddDate(0, 1, 0)}) },
		"held":         func(w *world) { wait(w, "The job is held.") },
		"rollout":      func(w *world) { w.Suspended = "A rollout is open." },
	} {
		w := newWorld(t)
		w.drift("a", "motd")
		w.after(5*time.Minute, "a")
		q := w.request("a", false)
		suspend(w)
		w.after(0)
		if !strings.Contains(w.last.Cancel[q.ID], want) {
			t.Errorf("expected a cancellation with %q, got %v", want, w.last.Cancel)
		}
		q.State, q.Cause = model.RequestCanceled, model.CauseSuperseded
		w.after(time.Hour)
		mark(w, model.Mark{At: w.Now.AddDate(0, 0, -1)}) // of an earlier drift
		wait(w, "")
		w.Suspended = ""
		w.after(0)
		w.after(5*time.Minute, "a")
	}
}

func TestAcknowledgmentOutlastsAnUnreachableHost(t *testing.T) {
	w := newWorld(t)
	w.drift("a", "motd")
	marks := []model.Mark{{At: w.Now.Add(time.Second)}}
	w.Findings["a"] = Finding{Status: model.HostUnreachable, Marks: marks}
	w.after(time.Minute)
	w.drift("a", "motd")
	w.after(time.Hour)
}

func TestRejectedRequestIsNotRepeatedForTheSameDrift(t *testing.T) {
	for _, cause := range []model.Cause{model.CauseRejected, model.CauseExpired, model.CauseCanceled} {
		w := newWorld(t)
		w.drift("a", "motd")
		w.after(5*time.Minute, "a")
		q := w.request("a", false)
		q.State, q.Cause = model.RequestCanceled, cause
		w.after(time.Hour)
		w.drift("a", "motd")
		w.after(time.Hour)
		delete(w.Findings, "a") // no decision sees that it has cleared
		w.drift("a", "motd")
		w.after(5*time.Minute, "a")
	}
}

func TestBlockedHostIsTriedAfterTheNextCheck(t *testing.T) {
	w := newWorld(t)
	w.drift("a", "motd")
	w.after(5*time.Minute, "a")
	h := w.state["a"]
	h.Block("No.", w.Findings["a"].Run, w.Now)
	w.state["a"] = h
	w.after(time.Minute)
	w.drift("a", "motd")
	w.after(0, "a")
}

func TestReturningDriftStopsItsHost(t *testing.T) {
	w := newWorld(t)
	for _, task := range []string{"motd", "next day", "motd", "sshd", "motd"} {
		if task == "next day" {
			w.after(25 * time.Hour)
			continue
		}
		w.drift("a", task)
		w.after(5*time.Minute, "a")
		w.repair("a")
	}
	w.drift("a", "motd")
	w.expectStop("keeps returning", "a")
	w.drift("b", "motd")
	w.after(5*time.Minute, "b")
	if w.state.Resume("b") || !w.state.Resume("a") {
		t.Error("expected only a to be stopped")
	}
	w.after(0, "a", "b")
}

func TestDriftRightAfterTheCheckOfARepairIsRepairedAgain(t *testing.T) {
	w := newWorld(t)
	w.drift("a", "motd")
	w.request("a", false).State = model.RequestFinished
	delete(w.Findings, "a")
	w.after(time.Second)

	// The check ends, and a later one finds new drift, before the next decision.
	check := w.request("a", true)
	check.State = model.RequestFinished
	w.Requests[check.ID] = Request{Request: check, RunStarted: w.Now, Succeeded: true}
	w.Now = w.Now.Add(time.Second)
	w.drift("a", "motd")

	w.after(5*time.Minute, "a")
}

func TestFailedOrIneffectiveRepairStopsItsHost(t *testing.T) {
	w := newWorld(t)
	w.drift("a", "motd")
	w.repair("a", "sshd")
	w.after(5*time.Minute, "a")
	w.repair("a", "sshd")
	w.expectStop("did not fix", "a")

	w.drift("b", "motd")
	q := w.request("b", false)
	q.State, w.Requests[q.ID], w.Findings["b"] = model.RequestFinished, Request{Request: q}, Finding{Status: model.HostFailed}
	w.wait(time.Hour)
	w.expectStop("failed", "b")
}

func TestManyDriftedHostsStopTheJob(t *testing.T) {
	for _, c := range []struct {
		total, allowed int
		limit          model.Amount
	}{
		{3, 2, model.Amount{}},
		{50, 5, model.Amount{}},
		{10_000, 20, model.Amount{}},
		{2, 1, model.Amount{Percent: 10}},
		{1000, 25, model.Amount{Percent: 2.5}},
		{100, 1, model.Amount{Hosts: 1}},
	} {
		w := newWorld(t)
		w.Total, w.Rules.MaxHosts = c.total, c.limit
		for i := range c.allowed {
			w.drift(fmt.Sprint("web", i), "motd")
		}
		w.wait(5 * time.Minute)
		if len(w.last.Due) != c.allowed {
			t.Errorf("%+v: expected all hosts to be due, got %q", c, w.last.Due)
		}
		q := w.request("web0", false)
		w.drift("db", "motd")
		if w.last.Cancel[q.ID] == "" {
			t.Errorf("%+v: expected the stop to cancel the pending request", c)
		}
		q.State, q.Cause = model.RequestCanceled, model.CauseSuperseded
		w.expectStop("at once")
		w.state.Resume(Job)
		w.wait(0)
		if len(w.last.Due) != c.allowed+1 {
			t.Errorf("%+v: expected all hosts to be due after resuming, got %q", c, w.last.Due)
		}
	}
}

func TestStoppedHostsThatAreInSyncDoNotStopTheJob(t *testing.T) {
	w := newWorld(t)
	w.Total, w.state = 3, State{"a": {Stopped: "It failed."}, "b": {Stopped: "It failed."}}
	w.drift("c", "motd")
	if stopped := w.state[Job].Stopped; stopped != "" {
		t.Errorf("expected remediation to continue, got %q", stopped)
	}
	w.after(5*time.Minute, "c")
}

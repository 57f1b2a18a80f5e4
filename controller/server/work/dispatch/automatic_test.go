package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/status/budget"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// automatic is a job whose runs have one outcome on all their hosts.
type automatic struct {
	*rig
	hosts []string
}

// newAutomatic returns a job with some keys, after a run with an outcome on a number of hosts.
func newAutomatic(t *testing.T, keys string, hosts int, outcome byte) *automatic {
	t.Helper()
	e, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml, "+keys+"}\n")
	a := &automatic{rig: newRig(t, e, now)}
	for i := range hosts {
		a.hosts = append(a.hosts, fmt.Sprintf("web%03d", i))
	}
	ask(ana, t, e, model.Options{})
	a.finish(a.running(), outcome)
	return a
}

func (a *automatic) finish(q *model.Request, outcome byte) {
	a.t.Helper()
	*a.now = a.now.Add(time.Second)
	run := sample.Run{
		Begun: *a.now, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: a.hosts,
		Tasks: []sample.Task{{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }}},
	}
	if q.Options.Hosts != nil {
		run.Hosts, run.Limit = q.Options.Hosts, strings.Join(q.Options.Hosts, ",")
	}
	id, err := sample.Write(string(a.History.Records()), run)
	must(a.t, err, a.History.Add(a.t.Context(), id))
	a.settle()
}

func (a *automatic) addEvent(kind model.ReasonKind, hosts []string) {
	a.t.Helper()
	ctx := a.t.Context()
	*a.now = a.now.Add(time.Second)
	job, err := a.DB.JobID(ctx, "infra/site")
	must(a.t, err, a.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.AddEvent(ctx, job, hosts, model.Event{Kind: kind, At: *a.now}, *a.now)
	}))
}

// expectRequests lets time pass, makes passes, and compares the sizes of the open requests.
func (a *automatic) expectRequests(when string, after time.Duration, hosts ...int) []*model.Request {
	a.t.Helper()
	*a.now = a.now.Add(after)
	for range 3 {
		_, err := a.Reconciler.Pass(a.t.Context())
		must(a.t, err)
	}
	open, err := a.DB.OpenRequests(a.t.Context())
	must(a.t, err)
	var got []int
	for _, q := range open {
		got = append(got, len(q.Options.Hosts))
	}
	if !slices.Equal(got, hosts) {
		a.t.Fatalf("%s: expected requests for %v hosts, got %v", when, hosts, got)
	}
	return open
}

func (a *automatic) expectOutlook(host string, kind status.StepKind, text string) {
	a.t.Helper()
	h, err := a.History.Host(a.t.Context(), host)
	must(a.t, err)
	outlooks, err := a.Reconciler.Outlooks(a.t.Context(), h)
	must(a.t, err)
	if o := outlooks["infra/site"]; o.Kind != kind || !strings.Contains(o.Sentence, text) {
		a.t.Errorf("expected the step %s and the text %q for %s, got %+v", kind, text, host, o)
	}
}

func TestEventOnManyHostsCostsOneRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAutomatic(t, "watch: true", 300, record.OK)
		a.expectRequests("without an event", time.Minute)

		a.addEvent(model.ReasonAdhoc, a.hosts[:250])
		a.addEvent(model.ReasonPartialRun, a.hosts[:200])
		a.expectOutlook("web000", status.StepDoubt, "ad hoc command may have changed the host; the server will check")
		check := a.expectRequests("after two events", 0, 250)[0]
		a.expectOutlook("web000", status.StepRequest, fmt.Sprint("request ", check.ID))
		a.expectOutlook("web299", status.StepDone, "nothing needs to be done")

		_, err := reconcile.New(a.Requests).Pass(t.Context())
		must(t, err)
		for _, host := range a.hosts[250:260] {
			a.addEvent(model.ReasonAdhoc, []string{host})
			a.expectRequests("after a restart, and with further events", 0, 250)
		}

		a.finish(a.running(), record.OK)
		a.expectRequests("after the first check", 0, 10)
		a.finish(a.running(), record.Failed)
		a.expectRequests("after a check that has left the doubt", time.Hour)
		a.expectOutlook("web000", status.StepDone, "The last check found no difference")
		a.expectOutlook("web250", status.StepUser, "")
	})
}

func TestEventRequestsNoCheckWithoutWatchOrConverge(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAutomatic(t, "remediate: true", 2, record.OK)
		a.addEvent(model.ReasonAdhoc, a.hosts)
		a.expectRequests("after an event", time.Hour)
		a.expectOutlook("web000", status.StepUser, "check or run the job")
	})
}

func TestCheckThatMissesItsHostsIsRepeatedAfterAMinute(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAutomatic(t, "watch: true", 2, record.OK)
		a.addEvent(model.ReasonAdhoc, a.hosts)
		a.expectRequests("after an event", 0, 2)
		a.finish(a.running(), record.Unreachable)
		a.expectRequests("soon after the check", 10*time.Second)
		a.expectRequests("later", time.Minute, 2)
	})
}

func TestQueuedReleaseTakesThePlaceOfACheck(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAutomatic(t, "watch: true", 3, record.OK)
		release, err := a.Requests.RollbackRelease(t.Context(), "infra", "site", 1)
		must(t, err)
		s := requests.ConvergenceSpec(release)
		s.Options.Hosts = a.hosts[:1]
		q, err := a.Requests.NewRequest(s, nil)
		must(t, err, a.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }))

		a.addEvent(model.ReasonAdhoc, a.hosts)
		a.expectRequests("while one host awaits its run", 0, 1, 2)
	})
}

func TestHintsAndEventsShareOneBudget(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAutomatic(t, "watch: true", 2, record.OK)
		for range budget.QuickRuns {
			submitCheck(t, a.Services, "site", "web000")
			a.finish(a.running(), record.OK)
		}
		a.addEvent(model.ReasonAdhoc, a.hosts)
		a.expectRequests("while one host has to pause", 0, 1)
		a.finish(a.running(), record.OK)
		a.expectRequests("after its pause", budget.FirstPause, 1)
	})
}

func TestReturnedHostsCatchUpInTurnsInsteadOfBeingChecked(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAutomatic(t, "watch: true, schedules: [{every: 24h, catch_up: 7d}]", 70, record.Unreachable)
		connected := map[string]time.Time{}
		a.Connected = func() map[string]time.Time { return connected }
		a.expectRequests("while the hosts are away", time.Hour)

		for _, host := range a.hosts[:60] {
			connected[host] = *a.now
		}
		a.addEvent(model.ReasonReconnected, a.hosts[:60])
		a.expectOutlook("web000", status.StepCatchUp, "has missed")
		for _, hosts := range []int{50, 10} {
			if q := a.expectRequests("after their return", 10*time.Second, hosts)[0]; q.Options.Check || q.Requester.Kind != model.BySchedule {
				t.Fatalf("expected a run of the schedule, got %+v", q)
			}
			a.finish(a.running(), record.OK)
		}
		a.expectRequests("after they have caught up", time.Hour)
	})
}

func TestDriftAfterARollbackIsFoundAndRepairedWithTheRelease(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = remediated + "watch: true"
		hosts := []string{"web1", "web2"}
		r := newReleases(t)
		release := func(version string) string {
			commit := r.push(keys, "play.yml", "- hosts: all # "+version, "inventory/hosts", "web1\nweb2\n")
			ask(r.ana, t, r.Services, model.Options{})
			r.record(r.running(), hosts, nil)
			return commit
		}
		expectRun := func(what, commit string, check bool) *model.Request {
			t.Helper()
			q := r.running()
			if q.Content.Commit != commit || q.Options.Check != check || q.Options.Variant() {
				t.Fatalf("%s: expected the commit %s and check mode %v, got %s with %+v", what, commit, check, q.Content.Commit, q.Options)
			}
			return q
		}

		good := release("1")
		release("2")
		r.rollBack("")
		r.record(r.running(), hosts, nil)
		r.push(keys, "README", "This commit still has the rejected change.")

		submitCheck(t, r.Services, "site", "web1")
		r.record(expectRun("the check after a hint", good, true), hosts[:1], nil)
		r.expectHostStatus("web1", model.HostDrifted)

		if q, s := r.remediates(t, r.now); q == nil {
			t.Fatalf("expected a repair, got %+v", s)
		}
		r.record(expectRun("the repair", good, false), hosts[:1], nil)
		r.expectHostStatus("web1", model.HostInSync)
		r.remediates(t, r.now)
		r.record(expectRun("the check after the repair", good, true), hosts[:1], nil)

		*r.now = r.now.Add(time.Hour)
		corrected := r.push(keys, "play.yml", "- hosts: all # 3")
		submitCheck(t, r.Services, "site", "web2")
		expectRun("the check after a correction", corrected, true)
	})
}

package reconcile_test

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
	"volant/internal/testkit/worktest"
)

// automatic is a job whose runs have one outcome on all their hosts.
type automatic struct {
	*worktest.Rig
	hosts []string
}

// newAutomatic returns a job with some keys, after a run with an outcome on a number of hosts.
func newAutomatic(t *testing.T, keys string, hosts int, outcome byte) *automatic {
	t.Helper()
	e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, "+keys+"}\n")
	a := &automatic{Rig: worktest.NewRig(t, e, now)}
	for i := range hosts {
		a.hosts = append(a.hosts, fmt.Sprintf("web%03d", i))
	}
	worktest.Ask(ana, t, e, model.Options{})
	a.finish(a.Running(), outcome)
	return a
}

func (a *automatic) finish(q *model.Request, outcome byte) {
	a.T.Helper()
	*a.Clock = a.Clock.Add(time.Second)
	run := sample.Run{
		Begun: *a.Clock, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: a.hosts,
		Tasks: []sample.Task{{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }}},
	}
	if q.Options.Hosts != nil {
		run.Hosts, run.Limit = q.Options.Hosts, strings.Join(q.Options.Hosts, ",")
	}
	id, err := sample.Write(string(a.History.Records()), run)
	must(a.T, err, a.History.Add(a.T.Context(), id))
	a.Settle()
}

func (a *automatic) addEvent(kind model.ReasonKind, hosts []string) {
	a.T.Helper()
	ctx := a.T.Context()
	*a.Clock = a.Clock.Add(time.Second)
	job, err := a.DB.JobID(ctx, "infra/site")
	must(a.T, err, a.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.AddEvent(ctx, job, hosts, model.Event{Kind: kind, At: *a.Clock}, *a.Clock)
	}))
}

// expectRequests lets time pass, makes passes, and compares the sizes of the open requests.
func (a *automatic) expectRequests(when string, after time.Duration, hosts ...int) []*model.Request {
	a.T.Helper()
	*a.Clock = a.Clock.Add(after)
	for range 3 {
		_, err := a.Reconciler.Pass(a.T.Context())
		must(a.T, err)
	}
	open, err := a.DB.OpenRequests(a.T.Context())
	must(a.T, err)
	var got []int
	for _, q := range open {
		got = append(got, len(q.Options.Hosts))
	}
	if !slices.Equal(got, hosts) {
		a.T.Fatalf("%s: expected requests for %v hosts, got %v", when, hosts, got)
	}
	return open
}

func (a *automatic) expectOutlook(host string, kind status.StepKind, text string) {
	a.T.Helper()
	h, err := a.History.Host(a.T.Context(), host)
	must(a.T, err)
	outlooks, err := a.Reconciler.Outlooks(a.T.Context(), h)
	must(a.T, err)
	if o := outlooks["infra/site"]; o.Kind != kind || !strings.Contains(o.Sentence, text) {
		a.T.Errorf("expected the step %s and the text %q for %s, got %+v", kind, text, host, o)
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

		a.finish(a.Running(), record.OK)
		a.expectRequests("after the first check", 0, 10)
		a.finish(a.Running(), record.Failed)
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
		a.finish(a.Running(), record.Unreachable)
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
			worktest.SubmitCheck(t, a.Server, "site", "web000")
			a.finish(a.Running(), record.OK)
		}
		a.addEvent(model.ReasonAdhoc, a.hosts)
		a.expectRequests("while one host has to pause", 0, 1)
		a.finish(a.Running(), record.OK)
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
			connected[host] = *a.Clock
		}
		a.addEvent(model.ReasonReconnected, a.hosts[:60])
		a.expectOutlook("web000", status.StepCatchUp, "has missed")
		for _, hosts := range []int{50, 10} {
			if q := a.expectRequests("after their return", 10*time.Second, hosts)[0]; q.Options.Check || q.Requester.Kind != model.BySchedule {
				t.Fatalf("expected a run of the schedule, got %+v", q)
			}
			a.finish(a.Running(), record.OK)
		}
		a.expectRequests("after they have caught up", time.Hour)
	})
}

func TestDriftAfterARollbackIsFoundAndRepairedWithTheRelease(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = worktest.Remediated + "watch: true"
		hosts := []string{"web1", "web2"}
		r := worktest.NewReleases(t)
		release := func(version string) string {
			commit := r.Push(keys, "play.yml", "- hosts: all # "+version, "inventory/hosts", "web1\nweb2\n")
			worktest.Ask(r.Ana, t, r.Server, model.Options{})
			r.Record(r.Running(), hosts, nil)
			return commit
		}
		expectRun := func(what, commit string, check bool) *model.Request {
			t.Helper()
			q := r.Running()
			if q.Content.Commit != commit || q.Options.Check != check || q.Options.Variant() {
				t.Fatalf("%s: expected the commit %s and check mode %v, got %s with %+v", what, commit, check, q.Content.Commit, q.Options)
			}
			return q
		}

		good := release("1")
		release("2")
		r.RollBack("")
		r.Record(r.Running(), hosts, nil)
		r.Push(keys, "README", "This commit still has the rejected change.")

		worktest.SubmitCheck(t, r.Server, "site", "web1")
		r.Record(expectRun("the check after a hint", good, true), hosts[:1], nil)
		r.ExpectHostStatus("web1", model.HostDrifted)

		if q, s := r.Remediate(t, r.Clock); q == nil {
			t.Fatalf("expected a repair, got %+v", s)
		}
		r.Record(expectRun("the repair", good, false), hosts[:1], nil)
		r.ExpectHostStatus("web1", model.HostInSync)
		r.Remediate(t, r.Clock)
		r.Record(expectRun("the check after the repair", good, true), hosts[:1], nil)

		*r.Clock = r.Clock.Add(time.Hour)
		corrected := r.Push(keys, "play.yml", "- hosts: all # 3")
		worktest.SubmitCheck(t, r.Server, "site", "web2")
		expectRun("the check after a correction", corrected, true)
	})
}

package requests_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func rollBackWithoutUnreachable(r *worktest.Releases) *model.Request {
	r.T.Helper()
	q, err := r.Requests.Rollbacks().RollBack(r.Ana, "infra", "site", "", requests.RollbackOptions{SkipUnreachable: true}, "")
	must(r.T, err)
	return q
}

// probe lets the server search for returned hosts, of which some answer.
func probe(r *worktest.Releases, answering ...string) {
	r.T.Helper()
	r.Reconciler.Reachable = func(context.Context, *model.Request) ([]string, error) { return answering, nil }
	r.Wait(time.Minute)
	_, err := r.Reconciler.Pass(r.T.Context())
	must(r.T, err)
	r.Settle()
}

func expectNoRequest(r *worktest.Releases, when string) {
	r.T.Helper()
	open, err := r.DB.OpenRequests(r.T.Context())
	must(r.T, err)
	if len(open) > 0 {
		r.T.Fatalf("%s: expected no open request, got %+v", when, open[0])
	}
}

func expectUnreached(r *worktest.Releases, id int64, text string) {
	r.T.Helper()
	q, err := r.Requests.Request(r.Ana, id)
	must(r.T, err)
	note, err := r.Requests.Rollbacks().UnreachedNote(r.Ana, q)
	must(r.T, err)
	if !strings.Contains(note, text) || (text == "") != (note == "") {
		r.T.Errorf("expected the note %q, got %q", text, note)
	}
}

func TestRollbackLeavesOutUnreachableHostsUntilTheyReturn(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		r.Release("2")

		first := r.RollBack("")
		r.EndOldest("web1 web2:lost")
		expectUnreached(r, first.ID, "did not reach web2, so the rejected revision is still there. Roll back again")
		probe(r, "web2")
		expectNoRequest(r, "after a rollback without the option")

		second := rollBackWithoutUnreachable(r)
		r.EndOldest("web1 web2:offline")
		r.ExpectRevisions("after the rollback", "released [web1], rejected [web2]")
		expectUnreached(r, second.ID, "when they return")
		probe(r)
		expectNoRequest(r, "while the host is down")

		probe(r, "web1", "web2")
		if q := r.Running(); q.Content.Commit != good || strings.Join(q.Options.Hosts, " ") != "web2" {
			t.Fatalf("expected %s on web2, got %+v", good, q.RunSpec)
		}
		probe(r, "web2") // it adds no second request
		r.EndOldest("web2")
		r.ExpectRevisions("after its return", "released [web1 web2], rejected []")
		expectUnreached(r, second.ID, "")
		probe(r, "web2")
		expectNoRequest(r, "after its return")
	})
}

func TestReturnedHostGetsNoSecondRunAfterAFailureOrALaterRelease(t *testing.T) {
	for name, between := range map[string]func(*worktest.Releases){
		"a failed task": func(r *worktest.Releases) {
			probe(r, "web2")
			r.EndOldest("web2:failed")
		},
		"a later release": func(r *worktest.Releases) {
			r.Push("", "play.yml", "- hosts: all # 3")
			worktest.Ask(r.Ana, r.T, r.Server, model.Options{})
			r.EndOldest("web1 web2:lost")
		},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				r.Release("1")
				r.Release("2")
				rollBackWithoutUnreachable(r)
				r.EndOldest("web1 web2:offline")
				between(r)
				probe(r, "web2")
				expectNoRequest(r, "after "+name)
			})
		})
	}
}

func TestRollbackThatCannotBePlannedRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.Push("rollout: {waves: [1, 100%]}")

		refused := r.RollBack("")
		r.Plan([]string{"web2"})
		r.Expect(t, refused.ID, model.RequestFailed, "--skip-unreachable")
		r.ExpectRevisions("after the refusal", "released [web1 web2]")

		q := rollBackWithoutUnreachable(r)
		p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"play.yml"}}}
		p.Report.Hosts, p.Report.Pending = []string{"web1"}, []string{"web2"}
		p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: p.Report.Hosts}}
		r.EndOldest("web1 web2:offline", &record.Plan{Data: p.Encode()})
		r.Wave("web1")
		r.Is(q.ID, model.PipelineSucceeded, "when they return: web2.")
		probe(r, "web2")
		r.EndOldest("web2")
		r.ExpectRevisions("after its return", "released [web1 web2], rejected []")
	})
}

func TestRunWhileAHostIsDownIsATargetOfRollbacks(t *testing.T) {
	for results, isRelease := range map[string]bool{
		"web1 web2:lost": true, "web1:failed web2:lost": false, "web1:lost web2:lost": false,
	} {
		t.Run(results, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				want := r.Release("1")
				commit := r.Push("", "play.yml", "- hosts: all # 2")
				worktest.Ask(r.Ana, t, r.Server, model.Options{})
				r.EndOldest(results)
				if isRelease {
					want = commit
				}
				r.Release("3")
				if got := r.RollBack("").Content.Commit; got != want {
					t.Errorf("expected a rollback to %s, got %s", want, got)
				}
			})
		})
	}
}

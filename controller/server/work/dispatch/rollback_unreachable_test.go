package dispatch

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
)

func (r *releases) rollBackWithoutUnreachable() *model.Request {
	r.t.Helper()
	q, err := r.Requests.Rollbacks().RollBack(r.ana, "infra", "site", "", requests.RollbackOptions{SkipUnreachable: true}, "")
	must(r.t, err)
	return q
}

// probe lets the server search for returned hosts, of which some answer.
func (r *releases) probe(answering ...string) {
	r.t.Helper()
	r.Reconciler.Reachable = func(context.Context, *model.Request) ([]string, error) { return answering, nil }
	r.wait(time.Minute)
	_, err := r.Reconciler.Pass(r.t.Context())
	must(r.t, err)
	r.settle()
}

func (r *releases) expectNoRequest(when string) {
	r.t.Helper()
	open, err := r.DB.OpenRequests(r.t.Context())
	must(r.t, err)
	if len(open) > 0 {
		r.t.Fatalf("%s: expected no open request, got %+v", when, open[0])
	}
}

func (r *releases) expectUnreached(id int64, text string) {
	r.t.Helper()
	q, err := r.Requests.Request(r.ana, id)
	must(r.t, err)
	note, err := r.Requests.Rollbacks().UnreachedNote(r.ana, q)
	must(r.t, err)
	if !strings.Contains(note, text) || (text == "") != (note == "") {
		r.t.Errorf("expected the note %q, got %q", text, note)
	}
}

func TestRollbackLeavesOutUnreachableHostsUntilTheyReturn(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		r.release("2")

		first := r.rollBack("")
		r.ends("web1 web2:lost")
		r.expectUnreached(first.ID, "did not reach web2, so the rejected revision is still there. Roll back again")
		r.probe("web2")
		r.expectNoRequest("after a rollback without the option")

		second := r.rollBackWithoutUnreachable()
		r.ends("web1 web2:offline")
		r.expectRevisions("after the rollback", "released [web1], rejected [web2]")
		r.expectUnreached(second.ID, "when they return")
		r.probe()
		r.expectNoRequest("while the host is down")

		r.probe("web1", "web2")
		if q := r.running(); q.Content.Commit != good || strings.Join(q.Options.Hosts, " ") != "web2" {
			t.Fatalf("expected %s on web2, got %+v", good, q.RunSpec)
		}
		r.probe("web2") // it adds no second request
		r.ends("web2")
		r.expectRevisions("after its return", "released [web1 web2], rejected []")
		r.expectUnreached(second.ID, "")
		r.probe("web2")
		r.expectNoRequest("after its return")
	})
}

func TestReturnedHostGetsNoSecondRunAfterAFailureOrALaterRelease(t *testing.T) {
	for name, between := range map[string]func(*releases){
		"a failed task": func(r *releases) {
			r.probe("web2")
			r.ends("web2:failed")
		},
		"a later release": func(r *releases) {
			r.push("", "play.yml", "- hosts: all # 3")
			ask(r.ana, r.t, r.Services, model.Options{})
			r.ends("web1 web2:lost")
		},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				r.release("1")
				r.release("2")
				r.rollBackWithoutUnreachable()
				r.ends("web1 web2:offline")
				between(r)
				r.probe("web2")
				r.expectNoRequest("after " + name)
			})
		})
	}
}

func TestRollbackThatCannotBePlannedRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.push("rollout: {waves: [1, 100%]}")

		refused := r.rollBack("")
		r.plan([]string{"web2"})
		r.expect(t, refused.ID, model.RequestFailed, "--skip-unreachable")
		r.expectRevisions("after the refusal", "released [web1 web2]")

		q := r.rollBackWithoutUnreachable()
		p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"play.yml"}}}
		p.Report.Hosts, p.Report.Pending = []string{"web1"}, []string{"web2"}
		p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: p.Report.Hosts}}
		r.ends("web1 web2:offline", &record.Plan{Data: p.Encode()})
		r.wave("web1")
		r.is(q.ID, model.PipelineSucceeded, "when they return: web2.")
		r.probe("web2")
		r.ends("web2")
		r.expectRevisions("after its return", "released [web1 web2], rejected []")
	})
}

func TestRunWhileAHostIsDownIsATargetOfRollbacks(t *testing.T) {
	for results, isRelease := range map[string]bool{
		"web1 web2:lost": true, "web1:failed web2:lost": false, "web1:lost web2:lost": false,
	} {
		t.Run(results, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				want := r.release("1")
				commit := r.push("", "play.yml", "- hosts: all # 2")
				ask(r.ana, t, r.Services, model.Options{})
				r.ends(results)
				if isRelease {
					want = commit
				}
				r.release("3")
				if got := r.rollBack("").Content.Commit; got != want {
					t.Errorf("expected a rollback to %s, got %s", want, got)
				}
			})
		})
	}
}

package dispatch

import (
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

// runWithoutHosts ends the running request as the engine does if the inventory has no hosts.
func (r *rig) runWithoutHosts(readable bool) {
	r.t.Helper()
	q := r.running()
	*r.now = r.now.Add(time.Second)
	id := r.now.Format("20060102-150405") + "-0000"
	rec := record.New(record.Run{ID: id, Begun: *r.now, Command: "playbook", Job: q.FullName(), Request: q.ID}, &record.Secrets{})
	rec.MayHaveNoHosts = readable
	rec.Line(&record.Hosts{Check: q.Options.Check})
	if q.Options.MakesPlan() {
		empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}}
		rec.Line(&record.Plan{Data: empty.Encode()})
	}
	must(r.t, rec.Open(string(r.History.Records())), rec.Close(0, nil, nil, ""), r.History.Add(r.t.Context(), id))
	r.settle()
}

// expectRelease checks which request has released the job's revision; 0 for none.
func (r *rig) expectRelease(when string, want int64) {
	r.t.Helper()
	history, err := r.History.Revisions(r.t.Context(), "infra", "site")
	must(r.t, err)
	var got int64
	if history.Released != nil {
		got = history.Released.Request
	}
	if got != want {
		r.t.Errorf("%s: expected the release of request %d, got that of %d\n%s", when, want, got, r.dump())
	}
}

func (r *rig) expectNote(id int64, want string) {
	r.t.Helper()
	if got := r.History.ReleaseNote(r.t.Context(), r.stateOf(r.t, id)); !strings.Contains(got, want) {
		r.t.Errorf("request %d: expected a note with %q, got %q", id, want, got)
	}
}

func TestRunWithoutHostsReleases(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		for keys, again := range map[string]bool{"forks: 5": true, "plan: true": false, "rollout: {waves: [1, 100%], " + gated + "}": false} {
			r, ana, unread := rollingOut(t, "converge: true, "+keys)
			r.runWithoutHosts(false)
			r.expectRelease(keys+", after an unreadable inventory", 0)
			if again {
				r.expectNote(unread, "did not release")
			}

			first := ask(ana, t, r.Services, model.Options{}).ID
			r.runWithoutHosts(true)
			r.expectRelease(keys, first)
			r.expectNote(first, "This run released its revision")

			r.edit(t, "site.yml", "- hosts: web\n")
			second := ask(ana, t, r.Services, model.Options{}).ID
			r.runWithoutHosts(true)
			if again {
				r.expectRelease(keys+", again", second)
				continue
			}
			r.expectRelease(keys+", again", first)
			r.expect(t, second, model.RequestFailed, "nothing was released")
		}
	})
}

func TestPlanWithoutChangesReleasesOnlyAfterItsApproval(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := rollingOut(t, "converge: true, approve: leads, rollout: {waves: [1, 100%]}")
		r.runWithoutHosts(true)
		r.expect(t, id, model.RequestAwaitingApproval, "")
		r.expectRelease("before the approval", 0)
		must(t, r.Requests.Approve(as(t, "ben"), id, r.stateOf(t, id).Digest()))
		r.settle()
		r.expect(t, id, model.RequestFinished, "")
		r.expectRelease("after the approval", id)
	})
}

package dispatch_test

import (
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// runWithoutHosts ends the running request as the engine does if the inventory has no hosts.
func runWithoutHosts(r *worktest.Rig, readable bool) {
	r.T.Helper()
	q := r.Running()
	*r.Clock = r.Clock.Add(time.Second)
	id := r.Clock.Format("20060102-150405") + "-0000"
	rec := record.New(record.Run{ID: id, Begun: *r.Clock, Command: "playbook", Job: q.FullName(), Request: q.ID}, &record.Secrets{})
	rec.MayHaveNoHosts = readable
	rec.Line(&record.Hosts{Check: q.Options.Check})
	if q.Options.MakesPlan() {
		empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}}
		rec.Line(&record.Plan{Data: empty.Encode()})
	}
	must(r.T, rec.Open(string(r.History.Records())), rec.Close(0, nil, nil, ""), r.History.Add(r.T.Context(), id))
	r.Settle()
}

func TestRunWithoutHostsReleases(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		for keys, again := range map[string]bool{"forks: 5": true, "plan: true": false, "rollout: {waves: [1, 100%], " + worktest.Gated + "}": false} {
			r, ana, unread := worktest.RollingOut(t, "converge: true, "+keys)
			runWithoutHosts(r, false)
			r.ExpectRelease(keys+", after an unreadable inventory", 0)
			if again {
				r.ExpectNote(unread, "did not release")
			}

			first := worktest.Ask(ana, t, r.Server, model.Options{}).ID
			runWithoutHosts(r, true)
			r.ExpectRelease(keys, first)
			r.ExpectNote(first, "This run released its revision")

			r.Edit(t, "site.yml", "- hosts: web\n")
			second := worktest.Ask(ana, t, r.Server, model.Options{}).ID
			runWithoutHosts(r, true)
			if again {
				r.ExpectRelease(keys+", again", second)
				continue
			}
			r.ExpectRelease(keys+", again", first)
			r.Expect(t, second, model.RequestFailed, "nothing was released")
		}
	})
}

func TestPlanWithoutChangesReleasesOnlyAfterItsApproval(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "converge: true, approve: leads, rollout: {waves: [1, 100%]}")
		runWithoutHosts(r, true)
		r.Expect(t, id, model.RequestAwaitingApproval, "")
		r.ExpectRelease("before the approval", 0)
		must(t, r.Requests.Approve(worktest.As(t, "ben"), id, r.StateOf(t, id).Digest(), nil))
		r.Settle()
		r.Expect(t, id, model.RequestFinished, "")
		r.ExpectRelease("after the approval", id)
	})
}

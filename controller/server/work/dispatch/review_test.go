package dispatch_test

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRequestsExpire(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		recent, old := worktest.Ask(ana, t, e, model.Options{}), worktest.Ask(ana, t, e, model.Options{})
		storetest.Exec(t, e.DB, "UPDATE requests SET awaiting_since = awaiting_since + 3600000, asked = 1 WHERE id = $1", old.ID) // as after a migration or a new plan
		*now = now.Add(7*24*time.Hour - time.Second)
		worktest.Step(t, e)
		e.Expect(t, recent.ID, model.RequestAwaitingApproval, "")
		*now = now.Add(time.Second)
		if err := e.Requests.Approve(worktest.As(t, "ben"), recent.ID, "", nil); err == nil {
			t.Error("expected an expired request not to be approved")
		}
		worktest.Step(t, e)
		if q := e.Expect(t, recent.ID, model.RequestCanceled, "expired"); q.Cause != model.CauseExpired {
			t.Errorf("got the cause %q, want expired", q.Cause)
		}
		e.Expect(t, old.ID, model.RequestAwaitingApproval, "")

		e.Edit(t, "volant.yml", "jobs:\n  site: {playbook: site.yml, approve: leads, approval_timeout: 1h}\n")
		if list, err := e.Reviews.AwaitingUser(worktest.As(t, "ben")); err != nil || len(list) != 0 {
			t.Errorf("got %v, %v; want no outdated request to await the user", list, err)
		}
		*now = now.Add(time.Hour)
		worktest.Step(t, e)
		e.Expect(t, old.ID, model.RequestCanceled, "expired")
	})
}

func TestRunsOfOtherSchedulesDoNotSkipAFiring(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, schedules: [{name: a, every: 1h, limit: h1, vars: {x: 1}}, {name: b, every: 1h, limit: h2}]}\n")
		for _, state := range []string{"waiting", "running"} {
			storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over'")
			for i, id := range []string{"a", "b", "", "a", "b", ""} {
				if got := worktest.SubmitScheduled(t, e, model.ScheduledRun{Schedule: id}); (got != "") != (i > 2) {
					t.Errorf("%s, firing %d: got %q, want only a schedule's own run to skip it", state, i, got)
				}
				storetest.Exec(t, e.DB, "UPDATE requests SET state = $1, begun = $2 WHERE state = 'waiting'", state, now.UnixMilli())
			}
		}
		if q := e.StateOf(t, 1); q.Options.Limit != "h1" || string(q.Definition.Vars["x"]) != "1" {
			t.Errorf("got %s, want the limit and the variable of the schedule", q.Encode())
		}
	})
}

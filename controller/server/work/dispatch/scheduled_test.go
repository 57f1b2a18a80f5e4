package dispatch_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// TestScheduleObeysWindowsAndPause: a scheduled run is rejected outside the windows and waits during a pause.
func TestScheduleObeysWindowsAndPause(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, windows: [\"sat 03:00-05:00 UTC\"]}\n")
		if got := worktest.SubmitScheduled(t, r, model.ScheduledRun{}); !strings.Contains(got, "windows") {
			t.Errorf("outside the window: got %q, want a rejection that names it", got)
		}
		*now = now.Add(time.Hour)
		admin := worktest.As(t, "carla")
		must(t, r.Requests.SetPause(admin, true, "the network is down"))
		worktest.Ask(ana, t, r, model.Options{Hosts: []string{"web1"}})
		for i := range 3 {
			if got := worktest.SubmitScheduled(t, r, model.ScheduledRun{}); (got != "") != (i > 0) {
				t.Errorf("firing %d during a pause: got %q, want only the first queued", i, got)
			}
			worktest.Step(t, r)
		}
		if q := r.StateOf(t, 2); q.State != model.RequestQueued || q.Requester.Kind != model.BySchedule {
			t.Errorf("during a pause: got %+v, want a queued request of the schedule", q)
		}
		*now = now.Add(time.Second)
		urgent, err := r.Requests.Submit(admin, "infra", "site", model.Options{Limit: "web1", Force: true}, "the gateway needs its route")
		must(t, err)
		worktest.Step(t, r)
		if q := r.StateOf(t, urgent.ID); q.State == model.RequestQueued {
			t.Error("an administrator's forced run must start during a pause")
		}
		storetest.Exec(t, r.DB, "UPDATE requests SET state = 'over' WHERE id = $1", urgent.ID)
		must(t, r.Requests.SetPause(admin, false, ""))
		worktest.Step(t, r)
		if a, b := r.StateOf(t, 1), r.StateOf(t, 2); a.State == model.RequestQueued && b.State == model.RequestQueued {
			t.Error("a run must start after the pause")
		}
	})
}

// TestOverlapPolicyDecidesFiring: the policy decides about a firing while the previous run is running. A firing that
// another server has already recorded cancels nothing.
func TestOverlapPolicyDecidesFiring(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for overlap, want := range map[string]int{"skip": 1, "queue": 2, "cancel": 2} {
			r, ctx, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
			run := model.ScheduledRun{Project: "infra", Job: "site", Overlap: overlap}
			worktest.SubmitScheduled(t, r, run)
			storetest.Exec(t, r.DB, "UPDATE requests SET state = 'running', begun = $1", now.UnixMilli())
			_, err := r.Queue.SubmitScheduled(ctx, run, func(*store.Tx, int64) error { return store.ErrFired })
			if !errors.Is(err, store.ErrFired) || r.StateOf(t, 1).Interrupts != 0 {
				t.Errorf("%s: a duplicate firing must have no effect: %v", overlap, err)
			}
			if _, err := r.Reconciler.RequestCatchUp(ctx, model.ScheduledRun{Project: "infra", Job: "site", Hosts: []string{"web1"}}); model.Refusal(err) == "" {
				t.Errorf("%s: a catch-up run must be rejected while the job runs", overlap)
			}
			for range 2 { // the second merges with the queued one
				worktest.SubmitScheduled(t, r, run)
				if open, err := r.DB.OpenRequests(ctx); err != nil || len(open) != want || (open[0].Interrupts > 0) != (overlap == "cancel") {
					t.Errorf("%s: got %+v, %v; want %d open requests", overlap, open, err, want)
				}
			}
		}
	})
}

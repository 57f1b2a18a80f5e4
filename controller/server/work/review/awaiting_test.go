package review_test

import (
	"context"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// TestRequestAwaitsAnotherApprover: a request waits for approval by another member of the
// group, and says so.
func TestRequestAwaitsAnotherApprover(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		r.Settings.Groups["leads"] = []string{"ana", "ben"}
		q := worktest.Ask(ana, t, r, model.Options{})
		ben := auth.With(t.Context(), &model.User{Name: "ben", Role: model.Operator})
		carla := auth.With(t.Context(), &model.User{Name: "carla", Role: model.Administrator})
		for ctx, want := range map[context.Context]int{ana: 0, ben: 1, carla: 0} {
			if list, err := r.Reviews.AwaitingUser(ctx); err != nil || len(list) != want {
				t.Errorf("%s has to agree to %d requests, %v", auth.From(ctx).Name, len(list), err)
			}
		}
		if err := r.Requests.Approve(ben, q.ID, "", nil); err != nil {
			t.Fatal(err)
		}
		if list, err := r.Reviews.AwaitingUser(ben); err != nil || len(list) != 0 {
			t.Errorf("afterwards ben has to agree to %d requests, %v", len(list), err)
		}
		if err := r.Requests.SetPause(carla, true, "the network is down"); err != nil {
			t.Fatal(err)
		}
		if why, err := r.Requests.Waits(ben, r.StateOf(t, q.ID)); err != nil || why != "carla has paused all runs: the network is down" {
			t.Errorf("it waits for %q, %v", why, err)
		}
	})
}

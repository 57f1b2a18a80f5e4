package reconcile_test

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestChangeThatReturnsNamesTheRolloutThatRejectedIt(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const crashes = "- hosts: all # 500 workers"
		r := worktest.NewReleases(t)
		r.Release("5 workers")
		gated := "rollout: {waves: [1, 100%], " + worktest.Gated + "}"
		r.Push(gated, "play.yml", crashes)
		rollout := worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		r.Wave("web1")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		worktest.Must(t, r.Rollouts.Act(r.Ana, rollout, model.PipelineCancel, ""))

		r.Release("7 workers")
		r.RollBack("")
		r.Record(r.Running(), worktest.BothHosts, nil)
		r.Push(gated, "play.yml", crashes, "inventory/group_vars/all.yml", "version: 5 workers")

		if got, err := r.Reconciler.RejectedBy(r.Ana, "infra/site"); got != rollout {
			t.Errorf("expected request %d, got %d and %v", rollout, got, err)
		}
	})
}

package dispatch

import (
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/storetest"
)

func TestWaveOfHeldHostsNeedsNoUndo(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo}")
		r.plan(nil)
		must(t, r.Rollouts.Act(ana, r.running().Options.Parent.Pipeline, model.PipelinePause, ""))
		first := r.wave("web1")
		hold, err := r.Holds.NewHold(ana, r.Projects.Get("infra"), &model.Hold{Project: "infra", Job: "site", Hosts: []string{"web2"}, Run: first})
		must(t, err)
		must(t, r.DB.Update(ana, hold))
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		last := r.wave("web3 web4", "web3")
		if q := r.undo(last, record.HostUndone); q.Initiator() != "a rollout" || q.Requester.Name != "ana" {
			t.Errorf("expected an undo by the rollout with the rights of ana, got %+v", q.RunSpec)
		}
		r.undo(first, record.HostUndone)
		p := r.is(id, model.PipelineUndone, `Task "Write" on web3: No.`)
		if got, want := pipeline.ProgressOf(p), (pipeline.HostProgress{Total: 4, Undone: 3, Held: 1}); got != want {
			t.Errorf("expected %+v, got %+v", want, got)
		}
	})
}

func TestRolloutNamesHeldHostsAndCountsAll(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [1, 100%]}")
		r.running()
		must(t, r.DB.Update(ana, func(tx *store.Tx) error {
			return tx.AddHold(ana, &model.Hold{Project: "infra", Job: "site", Hosts: []string{"db1"}, Since: *r.now}, nil)
		}))
		r.plan(nil)
		r.wave("web1", "web1")
		if got, want := pipeline.ProgressOf(r.is(id, model.PipelineHalted, "")), (pipeline.HostProgress{Total: 5, Failed: 1, NotStarted: 3, Held: 1}); got != want {
			t.Errorf("expected %+v, got %+v", want, got)
		}
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.wave("web1")
		r.wave("web2 web3 web4")
		r.is(id, model.PipelineSucceeded, "Held hosts were left out: db1.")
	})
}

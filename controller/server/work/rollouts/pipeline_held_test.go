package rollouts_test

import (
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestWaveOfHeldHostsNeedsNoUndo(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo}")
		r.Plan(nil)
		must(t, r.Rollouts.Act(ana, r.Running().Options.Parent.Pipeline, model.PipelinePause, ""))
		first := r.Wave("web1")
		hold, err := r.Holds.NewHold(ana, r.Projects.Get("infra"), &model.Hold{Project: "infra", Job: "site", Hosts: []string{"web2"}, Run: first})
		must(t, err)
		must(t, r.DB.Update(ana, hold))
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		last := r.Wave("web3 web4", "web3")
		if q := r.Undo(last, record.HostUndone); q.Initiator() != "a rollout" || q.Requester.Name != "ana" {
			t.Errorf("expected an undo by the rollout with the rights of ana, got %+v", q.RunSpec)
		}
		r.Undo(first, record.HostUndone)
		p := r.Is(id, model.PipelineUndone, `Task "Write" on web3: No.`)
		if got, want := pipeline.ProgressOf(p), (pipeline.HostProgress{Total: 4, Undone: 3, Held: 1}); got != want {
			t.Errorf("expected %+v, got %+v", want, got)
		}
	})
}

func TestRolloutNamesHeldHostsAndCountsAll(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%]}")
		r.Running()
		must(t, r.DB.Update(ana, func(tx *store.Tx) error {
			return tx.AddHold(ana, &model.Hold{Project: "infra", Job: "site", Hosts: []string{"db1"}, Since: *r.Clock}, nil)
		}))
		r.Plan(nil)
		r.Wave("web1", "web1")
		if got, want := pipeline.ProgressOf(r.Is(id, model.PipelineHalted, "")), (pipeline.HostProgress{Total: 5, Failed: 1, NotStarted: 3, Held: 1}); got != want {
			t.Errorf("expected %+v, got %+v", want, got)
		}
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Wave("web1")
		r.Wave("web2 web3 web4")
		r.Is(id, model.PipelineSucceeded, "Held hosts were left out: db1.")
	})
}

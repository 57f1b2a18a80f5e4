package rollouts_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestPartlyUndoneCountsAllStages(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo, "+worktest.Gated+"}")
		r.Plan(nil)
		first := r.Wave("web1")
		r.Wait(10 * time.Minute)
		second := r.Wave("web2")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		r.Undo(second, record.HostPartlyUndone)
		r.Undo(first, record.HostPartlyUndone)
		p := r.Is(id, model.PipelinePartlyUndone, "web2. The undo is also incomplete in 1 other stage.")
		if got, want := pipeline.ProgressOf(p), (pipeline.HostProgress{Total: 4, Failed: 2, PartlyUndone: 2, NotStarted: 2}); got != want {
			t.Errorf("expected %+v, got %+v", want, got)
		}
	})
}

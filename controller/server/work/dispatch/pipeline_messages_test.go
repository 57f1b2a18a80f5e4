package dispatch

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/storetest"
)

func TestPartlyUndoneCountsAllStages(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := rollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo, "+gated+"}")
		r.plan(nil)
		first := r.wave("web1")
		r.wait(10 * time.Minute)
		second := r.wave("web2")
		r.verdict = model.GateFailed
		r.wait(10 * time.Minute)
		r.undo(second, record.HostPartlyUndone)
		r.undo(first, record.HostPartlyUndone)
		p := r.is(id, model.PipelinePartlyUndone, "web2. The undo is also incomplete in 1 other stage.")
		if got, want := pipeline.ProgressOf(p), (pipeline.HostProgress{Total: 4, Failed: 2, PartlyUndone: 2, NotStarted: 2}); got != want {
			t.Errorf("expected %+v, got %+v", want, got)
		}
	})
}

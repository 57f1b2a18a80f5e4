package executor

import (
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
)

func TestPartlyUndoneCountsAllStages(t *testing.T) {
	r, _, id := rollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo, "+gated+"}")
	r.plan(nil)
	first := r.wave("web1")
	r.wait(10 * time.Minute)
	second := r.wave("web2")
	r.verdict = model.GateFailed
	r.wait(10 * time.Minute)
	r.undo(second, record.HostPartlyUndone)
	r.undo(first, record.HostPartlyUndone)
	r.is(id, model.PipelinePartlyUndone, "web2. The undo is also incomplete in 1 other stage.")
}

func TestStaleWaveHasAMessageOfOneLine(t *testing.T) {
	var ended pipeline.Ended
	end := record.End{Code: staleCode, State: record.StateFailed, Error: "Stale:\n  - file a changed\n  - file b changed\nResolve this."}
	judgeRun(&ended, &record.Report{Summary: &record.Summary{Run: &record.Run{}, End: &end, State: end.State}}, model.Stage{Kind: model.StageWave})
	if want := "Stale: file a changed; file b changed. Resolve this."; ended.Message != want {
		t.Errorf("expected %q, got %q", want, ended.Message)
	}
}

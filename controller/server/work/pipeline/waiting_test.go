package pipeline

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

func TestWaitingGateExtendsTheBakeTime(t *testing.T) {
	until := start.Add(5 * time.Minute)
	waiting := model.GateResult{Gate: model.Gate{Name: "errors"}, Verdict: model.GateWaiting, Until: until}
	with := func(other model.Verdict) *rollout {
		shorter := model.GateResult{Verdict: model.GateWaiting, Until: start.Add(time.Minute)}
		return newRollout(t, "a", "b").run("a", Ended{}).on(Evaluated{Results: []model.GateResult{shorter, waiting, {Verdict: other}}})
	}

	for _, other := range []model.Verdict{model.GatePassed, model.GateInconclusive} {
		p := &model.Pipeline{} // as another server reads it
		stored, _ := json.Marshal(with(other).Pipeline)
		if err := json.Unmarshal(stored, p); err != nil {
			t.Fatal(err)
		}
		waits := Due(p) < 0 && GatesDue(p, until.Add(-time.Second)) < 0 && Deadline(p).Equal(until)
		if !waits || !strings.Contains(p.Message, `"errors" is waiting`) {
			t.Fatalf("beside a gate that is %s, expected a wait until %s, got %+v", other, until, p)
		}
		if p, _ = Next(p, Evaluated{Results: []model.GateResult{{Verdict: model.GatePassed}}}, until); Due(p) != 1 || p.Message != "" {
			t.Errorf("expected the next wave after the wait, got %+v", p)
		}
	}

	if r := with(model.GateFailed); r.State != model.PipelineHalted {
		t.Errorf("expected another gate to fail without the wait, got %+v", r.Pipeline)
	}
	if r := with(model.GatePassed).on(Action{Action: model.PipelineCancel}); r.State != model.PipelineCanceled {
		t.Errorf("expected the wait to be canceled, got %+v", r.Pipeline)
	}
	if r := with(model.GatePassed).on(Action{Action: model.PipelinePause}).on(Action{Action: model.PipelineSkip}); Due(r.Pipeline) != 1 {
		t.Errorf("expected the wait to be skipped, got %+v", r.Pipeline)
	}
}

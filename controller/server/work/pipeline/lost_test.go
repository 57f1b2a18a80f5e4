package pipeline

import (
	"strings"
	"testing"

	"volant/controller/server/model"
)

// lostAt returns a pipeline whose first stage has lost the server A.
func lostAt(t *testing.T, kind model.PipelineKind, stages ...model.Stage) *sliced {
	s := &sliced{t, &model.Pipeline{Kind: kind, State: model.PipelineRunning}, start}
	s.on(Prepared{Stages: stages}, Started{Request: 1}, lostSlice)
	if AwaitedServer(s.Stages[0]) != "A" {
		t.Fatalf("expected a wait for A, got %+v", s.Stages[0])
	}
	return s
}

func (s *sliced) rests(state model.PipelineState, message string) {
	s.t.Helper()
	if s.State != state || !strings.Contains(s.Message, message) || Due(s.Pipeline) >= 0 || AwaitedServer(s.Stages[0]) != "" {
		s.t.Fatalf("expected %s with %q, which awaits nothing; got %+v", state, message, s.Pipeline)
	}
}

func (s *sliced) resumesAt(stage int) {
	s.t.Helper()
	s.on(resumeSlices)
	if Due(s.Pipeline) != stage {
		s.t.Errorf("expected stage %d to be due, got %+v", stage, s.Pipeline)
	}
}

func TestConfirmedStep(t *testing.T) {
	mid, post := model.Stage{Kind: model.StageStep, Name: "mid"}, model.Stage{Kind: model.StageStep, Name: "post"}

	s := lostAt(t, model.PipelineSteps, mid, post, model.Stage{Kind: model.StageOnFailure})
	s.on(Started{Stage: 2, Request: 2})
	if _, ok := Next(s.Pipeline, Confirmed{}, s.now); ok {
		t.Error("expected no confirmation while on_failure runs")
	}
	s.on(Ended{Stage: 2}, Confirmed{})
	s.rests(model.PipelineFailed, "Resume continues with post.")
	s.resumesAt(1)

	s = lostAt(t, model.PipelineSteps, mid, post)
	s.on(Confirmed{Ended{Outcome: HostsFailed, Failed: []string{"a"}, Message: "No."}})
	s.rests(model.PipelineFailed, "mid failed. No.")
	s.resumesAt(0)

	s = lostAt(t, model.PipelineSteps, mid)
	s.on(Confirmed{})
	s.rests(model.PipelineSucceeded, "")
}

func TestConfirmedWave(t *testing.T) {
	waves := []model.Stage{{Kind: model.StageWave, Name: "one", Hosts: []string{"a"}}, {Kind: model.StageWave, Name: "two", Hosts: []string{"b"}}}

	s := lostAt(t, model.PipelineRollout, waves...)
	s.on(Confirmed{})
	s.rests(model.PipelineHalted, "Resume continues the rollout.")
	s.resumesAt(1)

	s = lostAt(t, model.PipelineRollout, waves...)
	s.on(Confirmed{Ended{Outcome: HostsFailed, Failed: []string{"a"}, Message: "No."}})
	s.rests(model.PipelineHalted, "one failed. No.")
	s.resumesAt(0)

	s = lostAt(t, model.PipelineRollout, waves...)
	s.on(Action{Action: model.PipelineCancel, User: "ana"}, Confirmed{})
	s.rests(model.PipelineCanceled, "Canceled by ana")
}

func TestOnFailureWaitsForTheServerOfAWave(t *testing.T) {
	for name, p := range map[string]model.Pipeline{"undo": {UndoOnFailure: true}, "rollback": {}} {
		lost := func(t *testing.T) *sliced {
			p := p
			p.Kind, p.State = model.PipelineRollout, model.PipelineRunning
			s := &sliced{t, &p, start}
			waves := []model.Stage{{Kind: model.StageWave, Name: "one", Hosts: []string{"a"}}, {Kind: model.StageWave, Name: "two", Hosts: []string{"b"}}}
			s.on(Prepared{Stages: waves, RollbackOnFailure: !p.UndoOnFailure, Previous: 7}, Started{Request: 1}, lostSlice)
			if !HaltedAtWave(s.Pipeline) || Due(s.Pipeline) >= 0 {
				t.Fatalf("expected a halt, got %+v", s.Pipeline)
			}
			return s
		}

		t.Run(name+" after a failure", func(t *testing.T) {
			s := lost(t)
			s.on(Confirmed{Ended{Outcome: Failed, Message: "It was stopped."}})
			if due := Due(s.Pipeline); s.State != model.PipelineUndoing || due < 0 || string(s.Stages[due].Kind) != name {
				t.Errorf("expected the %s to start, got %+v", name, s.Pipeline)
			}
		})
		t.Run("no "+name+" after a success", func(t *testing.T) {
			s := lost(t)
			s.on(Confirmed{})
			s.rests(model.PipelineHalted, "Resume continues the rollout.")
		})
	}
}

func TestCanceledWaveAwaitsItsServer(t *testing.T) {
	s := &sliced{t, &model.Pipeline{Kind: model.PipelineRollout, State: model.PipelineRunning}, start}
	wave := model.Stage{Kind: model.StageWave, Name: "one", Hosts: []string{"a"}}
	s.on(Prepared{Stages: []model.Stage{wave}}, Started{Request: 1}, Action{Action: model.PipelineCancel, User: "ana"}, lostSlice)
	if AwaitedServer(s.Stages[0]) != "A" {
		t.Fatalf("expected a wait for A, got %+v", s.Stages[0])
	}
	s.on(Confirmed{})
	s.rests(model.PipelineCanceled, "Canceled by ana")
}

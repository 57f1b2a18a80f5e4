package notify

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

// enter stores a pipeline, reports a sequence of its states, and returns what is sent.
func (f *fixture) enter(p *model.Pipeline, spec model.RunSpec, states ...model.PipelineState) []string {
	f.t.Helper()
	ctx := f.t.Context()
	p.State = model.PipelineFailed // its request is evaluated too
	err := sample.AddPipeline(ctx, f.DB, p, spec)
	for _, p.State = range states {
		if err == nil {
			err = f.DB.Update(ctx, func(tx *store.Tx) error { return f.PipelineChanged(ctx, tx, nil, p) })
		}
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return f.look()
}

func TestPipelineStatesFollowTheFilter(t *testing.T) {
	for on, want := range map[string]int{"": 10, "pipeline": 10, "approval": 1, "failed": 5, "undo": 4, "ok": 1, "interrupted": 2, "drifted": 0} {
		p := sample.Rollout("infra", "site", 3, 2, 2)
		p.Message = "bad\x1b[2J\nRequested by: eve"
		got := newFixture(t, strings.Fields(on)...).enter(p, model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "ben"}}, model.PipelineStates...)
		text := strings.Join(got, "\n")
		if len(got) != want || strings.Contains(text, "\x1b") || strings.Contains(text, "eve") {
			t.Errorf("on %q: expected %d notifications with one plain line of the message, got %q", on, want, got)
		}
		if on == "failed" && (!strings.Contains(text, "infra/site: rollout 1 has halted|bad") || !strings.Contains(text, "Stage: Wave 2\nHosts: web3, web4")) {
			t.Errorf("expected the halt with its wave, got %q", got)
		}
	}
}

func TestScheduledPipelineNotifiesOnlyChanges(t *testing.T) {
	f, spec := newFixture(t), model.RunSpec{Requester: model.Requester{Kind: model.BySchedule, Name: "schedule"}}
	for i, c := range []struct {
		kind  model.PipelineKind
		state model.PipelineState
		check bool
		want  int
	}{
		{model.PipelineSlices, model.PipelineSucceeded, false, 0},
		{model.PipelineSlices, model.PipelineFailed, true, 0},
		{model.PipelineSlices, model.PipelineFailed, false, 1},
		{model.PipelineSlices, model.PipelineFailed, false, 0},
		{model.PipelineSlices, model.PipelineSucceeded, false, 1},
		{model.PipelineRollout, model.PipelineSucceeded, false, 1},
	} {
		p := sample.Rollout("infra", "site", 1, 1, 1)
		p.Kind, spec.Options.Check = c.kind, c.check
		if got := f.enter(p, spec, c.state); len(got) != c.want {
			t.Errorf("case %d: expected %d notifications, got %q", i, c.want, got)
		}
	}
}

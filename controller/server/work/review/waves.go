package review

import (
	"context"
	"slices"

	"volant/controller/server/model"
)

// Waves returns the stages that a pending rollout with a plan would have if it started now, or says
// why they are unknown or it would be refused. It returns nothing for other requests.
func (rv *Service) Waves(ctx context.Context, q *model.Request) (stages []model.Stage, why string) {
	if !q.State.Pending() || q.Options.Plan == nil || q.PipelineKind() != model.PipelineRollout {
		return nil, ""
	}
	return rv.divide(ctx, q)
}

// WavesOfPlan is Waves for the plan that a request is held to or has made. Once the rollout has
// started, it returns the stages that it has. It returns nothing if q is nil or has no rollout.
func (rv *Service) WavesOfPlan(ctx context.Context, q *model.Request) (stages []model.Stage, why string) {
	if q == nil || q.Definition == nil || q.Definition.Rollout == nil {
		return nil, ""
	}
	if q.Options.PlanOnly {
		return rv.wavesOfPreview(ctx, q)
	}

	id, parent := q.ID, q.Options.Parent
	if q.Options.PlanFor != 0 {
		id = q.Options.PlanFor
	} else if parent != nil && parent.Kind == model.StageWave {
		id = parent.Pipeline
	}
	rollout, err := rv.Requests.Request(ctx, id)
	if err != nil { // it was deleted, or the user may not view it
		return nil, ""
	}
	if q.Options.PlanFor != 0 && rollout.Options.PlanRequest != q.ID { // a later plan has replaced it
		return nil, ""
	}
	if rollout.State.Pending() {
		return rv.Waves(ctx, rollout)
	}

	p, err := rv.Rollouts.Pipeline(ctx, id)
	if err != nil { // it never started
		return nil, ""
	}
	for _, s := range slices.DeleteFunc(slices.Clone(p.Stages), func(s model.Stage) bool { return s.OfUndo }) {
		stages = append(stages, model.Stage{Kind: s.Kind, Name: s.Name, Hosts: s.Hosts, Team: s.Team})
	}
	return stages, ""
}

// wavesOfPreview returns the stages of a rollout that was held to the plan of a preview.
func (rv *Service) wavesOfPreview(ctx context.Context, q *model.Request) (stages []model.Stage, why string) {
	p, err := rv.StoredPlan(ctx, q)
	if err != nil || p.Topology == nil { // the plan's own page and route report an error
		return nil, ""
	}
	rollout := *q
	rollout.Options.Check, rollout.Options.PlanOnly, rollout.Options.Plan = false, false, &p.Ref
	return rv.divide(ctx, &rollout)
}

func (rv *Service) divide(ctx context.Context, q *model.Request) (stages []model.Stage, why string) {
	prepared, err := rv.Rollouts.Divide(ctx, q)
	switch {
	case model.Refusal(err) != "":
		return nil, "The rollout would be refused. " + model.Refusal(err)
	case err != nil:
		return nil, "The waves are unknown: " + err.Error()
	}
	return prepared.Stages, ""
}

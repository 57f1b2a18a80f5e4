package rollouts

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// StepRequest returns the request for a step or for on_failure, which is not stored yet. It may
// await approval. An error with a refusal fails the stage.
func (ro *Service) StepRequest(ctx context.Context, parent *model.Request, pl *model.Pipeline, stage int) (*model.Request, error) {
	outer := cmp.Or(parent.Options.Step, &model.StepInputs{})
	in := model.StepInputs{FailedStep: outer.FailedStep, FailedRequest: outer.FailedRequest}
	in.Add(outer.Results)
	in.Add(pl.ResultsBefore(stage))
	if i := slices.IndexFunc(pl.Stages[:stage], func(s model.Stage) bool { return s.State == model.StageFailed }); i >= 0 {
		in.FailedStep = pl.Stages[i].Name
		in.FailedRequest = 0
		if len(pl.Stages[i].Attempts) > 0 {
			in.FailedRequest = pl.Stages[i].Attempts[len(pl.Stages[i].Attempts)-1].Request
		}
	}

	s, secrets, err := ro.stepSpec(ctx, parent, pl.Stages[stage].Job, in)
	if err != nil {
		return nil, err
	}

	s.Options.Parent = &model.Parent{Pipeline: pl.ID, Stage: stage, Kind: pl.Stages[stage].Kind}
	q := &model.Request{RunSpec: s, State: model.RequestQueued, Requested: ro.Now(), Server: ro.Cluster.ID, Attempt: 1}
	if s.Options.Force { // it overrides only a pause from before the request
		q.Requested = parent.Requested
	}

	c := ro.Requests.Conditions(q)
	if queue.Admit(q, c).NeedsApproval {
		var approver *model.User
		if user, ok := precedingApprover(pl, stage, q, c); ok {
			approver, err = ro.Requests.ActiveUser(ctx, user)
		}
		if queue.RefuseApprover(q, approver, c) == "" {
			approveAs(q, approver.Name)
		} else {
			q.State = model.RequestAwaitingApproval
			q.AwaitingSince = ro.Now()
		}
	}

	sealed, sealErr := ro.Requests.Seal(s, secrets)
	q.Sealed = sealed
	return q, cmp.Or(err, sealErr)
}

// stepSpec returns the spec and the secrets of a step, at the commit of its pipeline.
func (ro *Service) stepSpec(ctx context.Context, parent *model.Request, job string, in model.StepInputs) (model.RunSpec, map[string]string, error) {
	_, p, err := ro.Requests.Admit(ctx, probeOf(parent))
	if err != nil {
		return model.RunSpec{}, nil, err
	}
	return ro.Requests.StepSpec(parent.RunSpec, ro.Requests.Unseal(parent), p, job, in)
}

// continueStep starts a resumed step by resuming the slices or steps of its last attempt. It
// returns nil if the step needs a new request.
func (ro *Service) continueStep(ctx context.Context, parent *model.Request, pl *model.Pipeline, stage int) (*model.Pipeline, error) {
	s := pl.Stages[stage]
	if s.Kind != model.StageStep || len(s.Attempts) == 0 {
		return nil, nil
	}
	q, inner, err := ro.requestAndPipeline(ctx, s.Attempts[len(s.Attempts)-1].Request)
	if inner == nil || !pipeline.Continuable(inner) {
		return nil, err
	}

	isLeft := inner.State != model.PipelineSucceeded // a lost server may have confirmed it since
	if isLeft {
		err = ro.restoreSecrets(ctx, parent, q)
	}
	switch {
	case core.Transient(err) || ctx.Err() != nil:
		return nil, cmp.Or(ctx.Err(), err)
	case err != nil:
		return ro.StoreEvent(ctx, parent, pl, pipeline.Ended{Stage: stage, Outcome: pipeline.NotRun, Message: err.Error()})
	}

	next, err := ro.change(ctx, parent, pl, func(tx *store.Tx) (_ pipeline.Event, err error) {
		if isLeft {
			_, _, err = ro.changeIn(ctx, tx, q, inner, pipeline.Action{Action: model.PipelineResume, User: pl.LastAction.User})
		}
		return pipeline.Started{Stage: stage, Request: q.ID}, err
	})
	if errors.As(err, new(model.ConflictError)) {
		return ro.StoreEvent(ctx, parent, pl, pipeline.Ended{Stage: stage, Outcome: pipeline.NotRun, Message: err.Error()})
	}
	return next, err
}

// restoreSecrets sets Sealed in the request of a step, which has lost its secret prompt values
// when it ended. They all come from its parent, where the same prompts need not be secret.
func (ro *Service) restoreSecrets(ctx context.Context, parent, step *model.Request) error {
	if len(step.Options.SecretAnswers) == 0 {
		return nil
	}
	_, secrets, err := ro.stepSpec(ctx, parent, step.Job, *step.Options.Step)
	if err != nil {
		return err
	}
	step.Sealed, err = ro.Requests.Seal(step.RunSpec, secrets)
	return err
}

// precedingApprover returns the user whose approval directly before a step can also count for the
// step's request q. The caller still checks that this user may approve q.
func precedingApprover(pl *model.Pipeline, stage int, q *model.Request, c queue.Conditions) (user string, ok bool) {
	if stage == 0 {
		return "", false
	}

	before := pl.Stages[stage-1]
	approved := before.Kind == model.StageApproval && before.State == model.StageSucceeded
	if !approved {
		return "", false
	}

	// The approval was for one run of the step, and not for a repetition or for on_failure.
	step := pl.Stages[stage]
	if step.Kind != model.StageStep || len(step.Attempts) > 0 {
		return "", false
	}

	// The approver must see the step's plan, which did not exist yet.
	if q.Definition.Plan {
		return "", false
	}

	sameTeam := slices.Equal(queue.ApproverGroups(q, c), []string{before.Team})
	if !sameTeam {
		return "", false
	}
	return before.User, true
}

// limitedStep reports whether a request is a step that its requester's limit may leave without hosts.
func limitedStep(q *model.Request) bool { return q.Options.Step != nil && q.Options.Limited() }

// evaluateStep fails a step that did nothing by accident, because later steps rely on it.
func evaluateStep(ended *pipeline.Ended, q *model.Request, state record.State) {
	switch {
	case q.Cause == model.CauseHeld:
		ended.Outcome = pipeline.NotRun
	case state != record.StateNoHosts:
	case limitedStep(q):
		ended.Message = "Skipped: its plays match no host within the limit."
	default:
		ended.Outcome = pipeline.Failed
		ended.Message = "The plays match no host."
	}
}

// resultsOf returns what finished runs of a job pass on: that of a step, or its waves or slices in
// order.
func (ro *Service) resultsOf(ctx context.Context, job string, runs ...string) (r model.Results, _ error) {
	for _, run := range runs {
		_, s, err := ro.History.Summary(model.Unrestricted(ctx), run)
		if err != nil {
			return r, err
		}
		if s.End != nil && s.End.Stats != nil {
			r.Add(model.Results{Values: s.End.Stats.Run})
			if s.End.Stats.Omitted > 0 && len(s.End.Stats.Hosts) == 0 {
				r.Withhold(runspec.OtherResults, "there are too many")
			}
		}
	}
	r = runspec.Passable(r, nil)
	for _, name := range r.Names() {
		r.Attribute(name, job)
	}
	return r, nil
}

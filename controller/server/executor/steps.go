package executor

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/projects"
	"volant/controller/server/queue"
)

// A step is an ordinary request for its own job by the requester of the pipeline, so all rules of
// that job apply to it.

// stepStages returns the stages of a job with steps. A check run has no approvals.
func stepStages(s model.RunSpec) (stages []model.Stage) {
	for _, step := range s.Definition.Steps {
		if step.Job != "" {
			stages = append(stages, model.Stage{Kind: model.StageStep, Name: step.Job, Job: step.Job, State: model.StageNotStarted})
		} else if !s.Options.Check {
			stages = append(stages, model.Stage{Kind: model.StageApproval, Name: "Approval", Team: step.Approve, State: model.StageNotStarted})
		}
	}
	if job := s.Definition.OnFailure; job != "" {
		stages = append(stages, model.Stage{Kind: model.StageOnFailure, Name: job, Job: job, State: model.StageNotStarted})
	}
	return stages
}

// asStep returns a job with the prompts, and the variables of a schedule, of the jobs whose step it is.
func asStep(j *jobs.Job, p *projects.Project, in *model.StepInputs) (*jobs.Job, error) {
	if in == nil || len(in.Of) == 0 {
		return j, nil
	}
	last := len(in.Of) - 1
	parent, err := p.Job(in.Of[last])
	if err == nil && last == 0 {
		parent, err = withSchedule(&model.RunSpec{Options: model.Options{Schedule: in.Schedule}}, parent)
	} else if err == nil {
		parent, err = asStep(parent, p, &model.StepInputs{Of: in.Of[:last], Schedule: in.Schedule})
	}
	if err != nil {
		return nil, err
	}
	out := *j.With(&jobs.Schedule{Vars: parent.Vars})
	if out.Prompts == nil {
		out.Prompts = map[string]jobs.Prompt{}
	}
	for name, prompt := range parent.Prompts {
		if own, ok := j.Prompts[name]; ok {
			if prompt.Type == jobs.Secret && own.Type != jobs.Secret {
				return nil, userError("The prompt %s is secret in the job %s, but not in %s.", name, parent.Name, j.Name)
			}
			if prompt.Default != nil {
				own.Default = prompt.Default
			}
			prompt = own
		}
		out.Prompts[name] = prompt
		delete(out.Vars, name)
	}
	for name := range j.Secrets {
		delete(out.Vars, name)
		delete(out.Prompts, name)
	}
	return &out, nil
}

// stepSpec returns the spec and the secrets of a step of a request. p is the project at its commit.
func (e *Executor) stepSpec(parent model.RunSpec, secrets map[string]string, p *projects.Project, job string, in model.StepInputs) (s model.RunSpec, _ map[string]string, err error) {
	outer := cmp.Or(parent.Options.Step, &model.StepInputs{Schedule: parent.Options.Schedule})
	in.Of, in.Schedule = append(slices.Clone(outer.Of), parent.Job), outer.Schedule
	j, err := p.Job(job)
	if err != nil {
		return s, nil, err
	}
	prompted, err := asStep(j, p, &in)
	if err != nil {
		return s, nil, err
	}
	o := parent.Options
	o.Schedule, o.Step, o.Answers, o.Held = "", &in, map[string]string{}, nil
	for name := range prompted.Prompts {
		if text, ok := parent.Options.Answers[name]; ok {
			o.Answers[name] = text
		} else if slices.Contains(o.SecretAnswers, name) {
			if o.Answers[name], ok = secrets[name]; !ok {
				return s, nil, userError("The value of the secret prompt %s is not stored after a restart or a failure. Request the job again.", name)
			}
		}
	}
	s = model.RunSpec{Project: parent.Project, Job: job, Requester: parent.Requester, Reason: parent.Reason}
	if s.Options, secrets, err = splitSecrets(o, prompted); err == nil {
		s, err = e.buildSpec(s, p, j, parent.Content)
	}
	return s, secrets, err
}

// checkSteps refuses a new request if one of its steps would be refused, so that it does not fail
// halfway. user is nil for a trigger.
func (e *Executor) checkSteps(q *model.Request, secrets map[string]string, p *projects.Project, policy model.Policy, user *model.User) error {
	for _, stage := range stepStages(q.RunSpec) {
		if stage.Job == "" {
			continue
		}
		s, own, err := e.stepSpec(q.RunSpec, secrets, p, stage.Job, model.StepInputs{})
		step := &model.Request{RunSpec: s, Requested: q.Requested, State: model.RequestAwaitingApproval} // with a state, it waits for closed windows
		if err == nil {
			err = e.checkSteps(step, own, p, policy, user)
		}
		text := refusal(err)
		if err == nil {
			text = queue.Admit(step, queue.Conditions{Now: q.Requested, Rules: &s.Rules, Content: s.Content, Policy: policy, Requester: user}).Refusal
		}
		if text != "" {
			return userError("The step %s cannot run. %s", stage.Job, text)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// stepRequest returns the request for a step or for on_failure, which is not stored yet. It may
// await approval. An error with a refusal fails the stage.
func (e *Executor) stepRequest(ctx context.Context, parent *model.Request, pl *model.Pipeline, stage int) (*model.Request, error) {
	outer := cmp.Or(parent.Options.Step, &model.StepInputs{})
	in := model.StepInputs{FailedStep: outer.FailedStep, FailedRequest: outer.FailedRequest}
	in.Add(outer.Results)
	in.Add(pl.ResultsBefore(stage))
	if i := slices.IndexFunc(pl.Stages[:stage], func(s model.Stage) bool { return s.State == model.StageFailed }); i >= 0 {
		if in.FailedStep, in.FailedRequest = pl.Stages[i].Name, 0; len(pl.Stages[i].Attempts) > 0 {
			in.FailedRequest = pl.Stages[i].Attempts[len(pl.Stages[i].Attempts)-1].Request
		}
	}
	_, p, err := e.admit(ctx, probeOf(parent)) // at its commit
	if err != nil {
		return nil, err
	}
	s, secrets, err := e.stepSpec(parent.RunSpec, e.unseal(parent), p, pl.Stages[stage].Job, in)
	if err != nil {
		return nil, err
	}
	s.Options.Parent = &model.Parent{Pipeline: pl.ID, Stage: stage, Kind: pl.Stages[stage].Kind}
	q := &model.Request{RunSpec: s, State: model.RequestQueued, Requested: e.Now(), Server: e.Cluster.ID, Attempt: 1}
	if s.Options.Force { // it overrides only a pause from before the request
		q.Requested = parent.Requested
	}
	c := e.conditions(q)
	if queue.Admit(q, c).NeedsApproval {
		// The approval directly before a step counts, unless the approver must see the step's plan.
		var approver *model.User
		if before := pl.Stages[max(0, stage-1)]; before.Kind == model.StageApproval && before.State == model.StageSucceeded && pl.Stages[stage].Kind == model.StageStep &&
			len(pl.Stages[stage].Attempts) == 0 && !s.Definition.Plan && slices.Equal(queue.ApproverGroups(q, c), []string{before.Team}) {
			approver, err = e.activeUser(ctx, before.User)
		}
		if queue.RefuseApprover(q, approver, c) == "" {
			approveAs(q, approver.Name)
		} else {
			q.State, q.AwaitingSince = model.RequestAwaitingApproval, e.Now()
		}
	}
	sealed, sealErr := e.seal(s, secrets)
	q.Sealed = sealed
	return q, cmp.Or(err, sealErr)
}

// limitedStep reports whether a request is a step that its requester's limit may leave without hosts.
func limitedStep(q *model.Request) bool { return q.Options.Step != nil && q.Options.Limited() }

// judgeStep fails a step that did nothing by accident, because later steps rely on it.
func judgeStep(ended *pipeline.Ended, q *model.Request, state record.State) {
	switch {
	case q.Cause == model.CauseHeld:
		ended.Outcome = pipeline.NotRun
	case state != record.StateNoHosts:
	case limitedStep(q):
		ended.Message = "Skipped: its plays match no host within the limit."
	default:
		ended.Outcome, ended.Message = pipeline.Failed, "The plays match no host."
	}
}

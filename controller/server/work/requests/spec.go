package requests

import (
	"cmp"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// asRemediation completes the spec of a repair or a comparison. Its hosts have had that commit, so it needs no waves.
func (rs *Service) asRemediation(s model.RunSpec) (model.RunSpec, error) {
	s, j, err := rs.asRepetition(s)
	if err == nil && !s.Options.IsComparison() {
		s.Definition.SkipTags = slices.Concat(s.Definition.SkipTags, j.Remediate.SkipTags)
	}
	return s, err
}

// asRepetition gives the spec of an earlier commit the rules of the current job, and returns that too.
func (rs *Service) asRepetition(s model.RunSpec) (model.RunSpec, *jobs.Job, error) {
	j, err := rs.Projects.Job(s.Project, s.Job)
	if err != nil {
		return s, nil, err
	}
	now, err := runspec.DefinitionOf(j)
	if err != nil {
		return s, nil, err
	}
	d := s.Definition
	d.SSHKey, d.RevertOnLockout, d.Plan, d.Watch = now.SSHKey, now.RevertOnLockout, now.Plan, now.Watch
	d.Rollout, d.Slices, d.SliceSize = nil, 0, 0
	d.PlanPrivateDiffs, d.Updates = now.PlanPrivateDiffs, now.Updates
	s.Rules = runspec.RulesOf(j)
	s.Rules.Retry = false
	return s, j, nil
}

// Seal encrypts the secrets of a request for its row.
func (rs *Service) Seal(s model.RunSpec, secrets map[string]string) (string, error) {
	if len(secrets) == 0 {
		return "", nil
	}
	return rs.Sealer.Seal(sealLabel(s, s.Options), secrets)
}

// Unseal returns the secrets of a request, or nil if this server does not have the key.
func (rs *Service) Unseal(q *model.Request) (secrets map[string]string) {
	// Releases 0.3.0 to 0.5.0 sealed hosts without a limit under the limit "all".
	earlier := q.Options
	if len(earlier.Hosts) > 0 {
		earlier.Limit = cmp.Or(earlier.Limit, "all")
	}

	for _, o := range []model.Options{q.Options, earlier} {
		if q.Sealed != "" && rs.Sealer.Open(sealLabel(q.RunSpec, o), q.Sealed, &secrets) == nil {
			return secrets
		}
	}
	return nil
}

// sealLabel keeps sealed secrets from being moved to another job or to other hosts.
func sealLabel(s model.RunSpec, o model.Options) string {
	c := cmp.Or(o.Command, &model.Command{})
	return fmt.Sprintf("answers %q %q", []string{s.Project, s.Job, o.Limit, c.Pattern, c.Module}, o.Hosts)
}

// BuildSpec completes a spec that has a requester, a reason and options with the job as a project
// defines it. Every spec comes from here: when a run is requested, and again before it starts, so
// that nothing in the database can choose the code that runs.
func (rs *Service) BuildSpec(s model.RunSpec, p *projects.Project, j *jobs.Job, content model.Content) (model.RunSpec, error) {
	j, scheduleErr := runspec.WithSchedule(&s, j)
	if scheduleErr == nil {
		j, scheduleErr = runspec.AsStep(j, p, s.Options.Step)
	}
	if scheduleErr != nil {
		return s, scheduleErr
	}
	s.Content, s.Rules = content, runspec.RulesOf(j)
	s.Rules.StrictCheck = s.Rules.StrictCheck || s.Options.StrictCheck
	s.Options.Check = s.Options.Check || j.Check && s.Options.Undo == nil // an undo is refused instead
	if err := runspec.Validate(s, j); err != nil {
		return s, err
	}
	s.Options = runspec.NormalizeLaunch(s.Options, j)
	d, err := runspec.DefinitionOf(j)
	if err != nil {
		return s, err
	}
	if d.CoreBehavior, err = rs.Projects.CoreBehavior(p); err != nil {
		return s, model.Errorf("The project cannot run: %s.", err)
	}
	if err := runspec.AddPrompts(d, s.Options, j); err != nil {
		return s, err
	}
	runspec.AddAlerts(d, s.Options.Alerts, j)
	s.Options.Step = runspec.AddInputs(d, s.Options.Step)
	s.Definition = d
	if s.Options.Undo != nil {
		return rs.asUndo(s)
	}
	if s.Options.Remediation != nil {
		return rs.asRemediation(s)
	}
	if s.Options.Converge != nil {
		return rs.asConvergence(s)
	}
	return s, nil
}

// StepSpec returns the spec and the secrets of a step of a request. p is the project at its commit.
func (rs *Service) StepSpec(parent model.RunSpec, secrets map[string]string, p *projects.Project, job string, in model.StepInputs) (s model.RunSpec, _ map[string]string, err error) {
	outer := cmp.Or(parent.Options.Step, &model.StepInputs{Schedule: parent.Options.Schedule})
	in.Of, in.Schedule = append(slices.Clone(outer.Of), parent.Job), outer.Schedule
	j, err := p.Job(job)
	if err != nil {
		return s, nil, err
	}
	prompted, err := runspec.AsStep(j, p, &in)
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
				return s, nil, model.Errorf("The value of the secret prompt %s is not stored after a restart or a failure. Request the job again.", name)
			}
		}
	}
	s = model.RunSpec{Project: parent.Project, Job: job, Requester: parent.Requester, Reason: parent.Reason}
	if s.Options, secrets, err = runspec.SplitSecrets(o, prompted); err == nil {
		s, err = rs.BuildSpec(s, p, j, parent.Content)
	}
	return s, secrets, err
}

// CheckSteps refuses a new request if one of its steps would be refused, so that it does not fail
// halfway. user is nil for a trigger.
func (rs *Service) CheckSteps(q *model.Request, secrets map[string]string, p *projects.Project, policy model.Policy, user *model.User) error {
	for _, stage := range runspec.StepStages(q.RunSpec) {
		if stage.Job == "" {
			continue
		}
		s, own, err := rs.StepSpec(q.RunSpec, secrets, p, stage.Job, model.StepInputs{})
		step := &model.Request{RunSpec: s, Requested: q.Requested, State: model.RequestAwaitingApproval} // with a state, it waits for closed windows
		if err == nil {
			err = rs.CheckSteps(step, own, p, policy, user)
		}
		text := model.Refusal(err)
		if err == nil {
			text = queue.Admit(step, queue.Conditions{Now: q.Requested, Rules: &s.Rules, Content: s.Content, Policy: policy, Requester: user}).Refusal
		}
		if text != "" {
			return model.Errorf("The step %s cannot run. %s", stage.Job, text)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// asUndo removes from the spec of a job what does not apply to an undo.
func (rs *Service) asUndo(s model.RunSpec) (model.RunSpec, error) {
	now, err := rs.Projects.Job(s.Project, s.Job)
	if err != nil {
		return s, err
	}
	d := s.Definition
	d.Playbooks, d.Tags, d.SkipTags, d.Limit, d.RevertOnLockout, d.SSHKey = nil, nil, nil, "", 0, now.SSHKey
	s.Rules = runspec.RulesOf(now)
	s.Rules.Concurrent, s.Rules.StopAboveHosts, s.Rules.StopAbovePercent = false, 0, 0 // a partly undone host counts as failed
	return s, nil
}

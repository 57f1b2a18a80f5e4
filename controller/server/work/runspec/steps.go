package runspec

import (
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
)

// A step is an ordinary request for its own job by the requester of the pipeline, so all rules of
// that job apply to it.

// StepStages returns the stages of a job with steps. A check run has no approvals.
func StepStages(s model.RunSpec) (stages []model.Stage) {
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

// AsStep returns a job with the prompts, and the variables of a schedule, of the jobs whose step it is.
func AsStep(j *jobs.Job, p *projects.Project, in *model.StepInputs) (*jobs.Job, error) {
	if in == nil || len(in.Of) == 0 {
		return j, nil
	}
	last := len(in.Of) - 1
	parent, err := p.Job(in.Of[last])
	if err == nil && last == 0 {
		parent, err = WithSchedule(&model.RunSpec{Options: model.Options{Schedule: in.Schedule}}, parent)
	} else if err == nil {
		parent, err = AsStep(parent, p, &model.StepInputs{Of: in.Of[:last], Schedule: in.Schedule})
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
				return nil, model.Errorf("The prompt %s is secret in the job %s, but not in %s.", name, parent.Name, j.Name)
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

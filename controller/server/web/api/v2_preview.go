package api

import (
	"cmp"
	"context"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
)

// Bound holds a request to the preview that its requester has seen.
type Bound struct {
	Shown string `json:"shown,omitempty" minLength:"1" maxLength:"200" doc:"The token of a preview. If the run would differ from it, answer 409 and request nothing"`
	Revised
}

// Revised chooses what happens if the project has changed since a check.
type Revised struct {
	PreviewedRevision bool `json:"previewed_revision,omitempty" doc:"Run the commit of the check, or its copy of the directory, even if the project has changed since"`
}

func (b Bound) binding() model.Binding {
	return model.Binding{Shown: b.Shown, Keep: b.PreviewedRevision}
}

// Apply is the input of apply-check.
type Apply struct {
	Hosts   List[string]      `json:"hosts,omitempty" minItems:"1" maxItems:"100000" doc:"Only these hosts of the check"`
	Answers map[string]string `json:"answers,omitempty" doc:"The values that the check had for secret prompts, which are not stored"`
	Reason  string            `json:"reason,omitempty" doc:"Default: the reason that a user gave for the check"`
	Force   bool              `json:"force,omitempty" doc:"Ignore maintenance windows and a pause; for administrators, with a reason"`
	Revised
}

// Preview is what is known about a run before it is requested.
type Preview struct {
	Shown      string         `json:"shown" doc:"The token that holds a request to this preview"`
	Content    model.Content  `json:"content"`
	Prediction *Prediction    `json:"prediction,omitempty" doc:"Absent if no check predicts the run"`
	Missing    model.Mismatch `json:"missing,omitempty" enum:"no_check,project,values,secret_answers,options,hosts,revisions,inventory,secret,incomplete,unlisted" doc:"Why there is no prediction"`
	Message    string         `json:"message,omitempty" doc:"The same in words"`
}

// Prediction is what a check of the same run has found on its hosts.
type Prediction struct {
	Check      Run          `json:"check"`
	RunSince   bool         `json:"run_since" doc:"The job has had a real run after the check"`
	Hosts      List[string] `json:"hosts"`
	Results    List[Result] `json:"results" doc:"The failures and the changes"`
	Skipped    List[Result] `json:"skipped" doc:"The tasks that check mode cannot evaluate. The run executes them"`
	Unfinished List[string] `json:"unfinished_hosts" doc:"The check ended before their last task"`
}

// RollbackPreview describes a rollback before it is requested. No check predicts a rollback.
type RollbackPreview struct {
	Shown    string         `json:"shown" doc:"The token that holds a rollback to this preview"`
	Rollback model.Rollback `json:"rollback" doc:"The revision that it applies, and those that it rejects"`
	Warnings List[string]   `json:"warnings"`
}

func previewOf(p *requests.Preview) *Preview {
	out := &Preview{Shown: p.Shown, Content: p.Spec.Content, Missing: p.Missing, Message: p.Missing.Text()}
	if found := p.Prediction; found != nil {
		out.Prediction = &Prediction{
			Check: runOf(found.Check), RunSince: found.Since, Hosts: found.Hosts, Unfinished: found.Unfinished,
			Results: each(found.Findings, predictedResultOf), Skipped: each(found.Skipped, predictedResultOf),
		}
	}
	return out
}

func predictedResultOf(f *record.Finding) Result {
	return Result{Number: f.Number, Task: f.Task, Path: f.Path, Outcome: outcomes[f.State], Message: cmp.Or(f.Message, f.Unjudged), Diff: f.Diff, Hosts: f.Hosts}
}

func (v *v2) previews() {
	respond(v, op("POST /jobs/{project}/{job}/launch/preview", "preview-launch", "Show what is known about the run that launch-job would request"),
		func(ctx context.Context, in *JobBody[Launch]) (*Preview, error) {
			return v.preview(ctx, in.Project, in.Job, in.Body.options())
		})
	respond(v, op("POST /runs/{run}/rerun/preview", "preview-rerun", "Show what is known about the run that rerun would request"),
		func(ctx context.Context, in *RunBody[Rerun]) (*Preview, error) {
			before, o, err := v.rerunOptions(ctx, in)
			if err != nil {
				return nil, err
			}
			return v.preview(ctx, before.Project, before.Job, o)
		})
	respond(v, op("POST /jobs/{project}/{job}/rollback/preview", "preview-rollback", "Describe the rollback that roll-back-job would request"), v.previewRollback)
	submit(v, "POST /runs/{run}/apply", "apply-check", "Request exactly the run that a check has previewed", v.apply)
}

func (v *v2) preview(ctx context.Context, project, job string, o model.Options) (*Preview, error) {
	p, err := v.Services.Requests.Previews().OfOptions(ctx, project, job, o)
	if err != nil {
		return nil, err
	}
	if p.Invalid != nil {
		return nil, p.Invalid
	}
	return previewOf(p), nil
}

func (v *v2) previewRollback(ctx context.Context, in *JobBody[RollbackInput]) (*RollbackPreview, error) {
	rollbacks := v.Services.Requests.Rollbacks()
	s, err := rollbacks.RollbackSpec(ctx, in.Project, in.Job, in.Body.To)
	if err != nil {
		return nil, err
	}
	in.Body.options().AddTo(s.Options.Rollback)
	p, err := rollbacks.Preview(ctx, s)
	if err != nil {
		return nil, err
	}
	warnings, err := rollbacks.RollbackWarnings(ctx, s)
	return &RollbackPreview{Shown: p.Shown, Rollback: *s.Options.Rollback, Warnings: warnings}, err
}

func (v *v2) apply(ctx context.Context, in *RunBody[Apply]) (*model.Request, error) {
	b := in.Body
	check, o, err := v.Services.Requests.Rerun(ctx, in.Run, requests.All, b.Hosts)
	if err != nil {
		return nil, err
	}
	if !o.Check {
		return nil, model.Conflict("Only a run in check mode can be applied. Rerun this one instead.")
	}
	if check.Rules.CheckOnly {
		return nil, model.Conflict("The job is restricted to check mode.")
	}

	o.Check, o.Force, o.Values = false, b.Force, map[string]any{}
	for name, text := range b.Answers {
		o.Values[name] = text
	}
	o.Binding = model.Binding{Check: in.Run, Keep: b.PreviewedRevision}
	return v.Services.Requests.Submit(ctx, check.Project, check.Job, o, cmp.Or(b.Reason, requests.ReasonToApply(check)))
}

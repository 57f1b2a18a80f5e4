package requests

import (
	"context"
	"fmt"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// Conditions returns the conditions of admission that cost no I/O. Callers add the others.
func (rs *Service) Conditions(q *model.Request) queue.Conditions {
	c := queue.Conditions{Now: rs.Now(), Policy: rs.Policy(), Content: q.Content}
	if _, j, err := rs.CurrentJob(q); err == nil {
		c.Rules = new(runspec.RulesOf(j))
	}
	return c
}

// ActiveUser returns a user with the current role, or nil for one without access.
func (rs *Service) ActiveUser(ctx context.Context, name string) (*model.User, error) {
	a, err := rs.DB.Account(ctx, name)
	if !a.Active() {
		return nil, err
	}
	return &a.User, nil
}

// RequestedProject returns the project at the commit that defines a request's job. current is its present state.
func (rs *Service) RequestedProject(q *model.Request, current *projects.Project) (*projects.Project, error) {
	if (q.Content.Commit == "" && !pinned(q)) || queue.Follows(q) {
		return current, nil
	}
	if q.Content.Path != current.Directory {
		return nil, model.Errorf("The project's directory has changed since this run was requested. Request it again.")
	}
	return projectAt(rs.Projects, q, current)
}

// Admit repeats the admission of a queued request, and returns the spec to run with its project.
// The error has a refusal if the request must not run.
func (rs *Service) Admit(ctx context.Context, q *model.Request) (spec model.RunSpec, _ *projects.Project, err error) {
	p, j, err := rs.CurrentJob(q)
	if err != nil {
		return spec, nil, err
	}
	c := queue.Conditions{Now: rs.Now(), Policy: rs.Policy(), Rules: new(runspec.RulesOf(j))}
	if c.Requester, err = rs.ActiveUser(ctx, q.Requester.Name); err == nil && q.Approver != "" {
		c.Approver, err = rs.ActiveUser(ctx, q.Approver)
	}
	if err != nil {
		return spec, nil, err
	}
	content, newest, err := rs.contentFor(q, p)
	if err != nil && q.Approver != "" {
		return spec, nil, model.Errorf("The approval cannot be verified: %s.", err)
	}
	c.Content = content
	if text := queue.Admit(q, c).Refusal; text != "" {
		if q.Approver != "" && content != q.Content {
			text += newestFile(newest)
		}
		return spec, nil, model.UserError(text)
	}
	if pinned(q) {
		err = restore(ctx, rs.Projects, q, p)
	}
	if err == nil && (q.Options.Undo == nil || !pinned(q)) {
		err = runspec.Validate(q.RunSpec, j) // the current list of ad hoc modules applies too
	}
	if err != nil {
		return spec, nil, err
	}
	current := j
	at, err := rs.RequestedProject(q, p)
	if err == nil && (at != p || pinned(q)) {
		content = q.Content
		if q.Options.Ref == "" && q.Options.Undo == nil && !q.Options.Repeats() && q.Options.Rollback == nil && !q.Options.KeepsPreviewed() {
			content.Branches = rs.Projects.Branches(at)
		}
		j, err = at.Job(q.Job)
	}
	if err == nil {
		spec, err = rs.BuildSpec(q.RunSpec, at, j, content)
	}
	if err != nil {
		return spec, nil, err
	}
	if q.Options.Undo != nil || q.Options.Repeats() || q.Options.Parent != nil { // Admit has applied the current ones too
		spec.Rules = q.Rules
	}
	if err := refuseUnplanned(q, spec, current); err != nil {
		return spec, nil, err
	}
	if text := queue.Revise(q, spec); text != "" {
		return spec, nil, model.UserError(text)
	}
	if !queue.Follows(q) {
		spec.Rules = q.Rules
	} else if q.Rules.StrictCheck {
		spec.Rules.StrictCheck = true
	}
	if q.Options.Ref != "" {
		return rs.withRef(q, spec, at)
	}
	return spec, at, nil
}

func newestFile(path string) string {
	if path == "" {
		return ""
	}
	return fmt.Sprintf(" The most recent change is to %q.", path)
}

// Unrunnable says why a pending request that needs approval would not run, or "". Nobody is asked
// to approve it, such as after its requester has lost the right to run the job.
func (rs *Service) Unrunnable(ctx context.Context, q *model.Request) string {
	if text := rs.Outdated(q); text != "" || q.State != model.RequestAwaitingApproval {
		return text
	}
	if _, j, err := rs.CurrentJob(q); err == nil && !pinned(q) {
		if err := runspec.Validate(q.RunSpec, j); err != nil {
			return err.Error()
		}
	}
	return rs.Refusal(ctx, q)
}

// Refusal says why the current rules and rights do not allow a request, or "". It leaves the
// content of the project aside.
func (rs *Service) Refusal(ctx context.Context, q *model.Request) string {
	c := rs.Conditions(q)
	var err error
	if c.Requester, err = rs.ActiveUser(ctx, q.Requester.Name); err == nil && q.Approver != "" {
		c.Approver, err = rs.ActiveUser(ctx, q.Approver)
	}
	if err != nil {
		return "" // the admission before its start decides
	}
	return queue.Admit(q, c).Refusal
}

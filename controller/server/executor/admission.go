package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/queue"
	"volant/wire"
)

// currentJob returns the project of a request as it is now, and its job.
func (e *Executor) currentJob(q *model.Request) (*projects.Project, *jobs.Job, error) {
	p := e.Projects.Get(q.Project)
	j, err := p.Job(q.Job)
	return p, j, err
}

// conditions returns the conditions of admission that cost no I/O. Callers add the others.
func (e *Executor) conditions(q *model.Request) queue.Conditions {
	c := queue.Conditions{Now: e.Now(), Policy: e.policy(), Content: q.Content}
	if _, j, err := e.currentJob(q); err == nil {
		c.Rules = new(RulesOf(j))
	}
	return c
}

// activeUser returns a user with the current role, or nil for one without access.
func (e *Executor) activeUser(ctx context.Context, name string) (*model.User, error) {
	a, err := e.DB.Account(ctx, name)
	if !a.Active() {
		return nil, err
	}
	return &a.User, nil
}

// waitReason says why a queued request cannot start yet, or "".
func (e *Executor) waitReason(ctx context.Context, q *model.Request, pause *model.Pause, running []*model.Request) (string, error) {
	c := e.conditions(q)
	c.Pause = pause
	if wait := queue.Admit(q, c).Wait; wait != "" { // before the queries that overlap needs
		return wait, nil
	}
	if wait, err := pipelineWait(ctx, e.DB.Reader, q); wait != "" || err != nil {
		return wait, err
	}
	if wait, err := e.remediationWait(ctx, q); wait != "" || err != nil {
		return wait, err
	}
	if q.Unsupported || wire.NewerRelease(q.Options.PlanRelease, e.Version) {
		return "This request was created by a newer release of Volant and is waiting for a server of that release.", nil
	}
	if behind, err := e.Projects.Behind(ctx, q.Project); behind || err != nil {
		return "This server is fetching the commit that the other servers use for the project.", err
	}
	p, _, err := e.currentJob(q)
	if errors.As(err, new(projects.NotReadyError)) {
		return err.Error(), nil
	}
	if err != nil {
		return "", nil //nolint:nilerr // the start refuses it
	}
	if c.Running, err = e.neighbors(ctx, q, running); err == nil && queue.Concurrent(q, c) && queue.Admit(q, c).Wait == "" {
		c.Ahead, err = e.ahead(ctx, q, pause)
	}
	if err != nil {
		return "", err
	}
	if wait := queue.Admit(q, c).Wait; wait != "" {
		return wait, nil
	}
	if p, err = e.requestedProject(q, p); err == nil && q.Options.Ref != "" {
		if p, err = e.Projects.PrepareRef(p, q); p == nil && err == nil {
			return "The ref " + q.Options.Ref + " is being checked out, and its requirements are being installed.", nil
		}
	} else if err == nil && !e.Projects.Ready(p, q.Requested) {
		return "The project's requirements (roles, collections and Python packages) are being installed.", nil
	}
	return "", nil
}

// requestedProject returns the project at the commit that defines a request's job. current is its present state.
func (e *Executor) requestedProject(q *model.Request, current *projects.Project) (*projects.Project, error) {
	if q.Content.Commit == "" || queue.Follows(q) {
		return current, nil
	}
	if q.Content.Path != current.Directory {
		return nil, userError("The project's directory has changed since this run was requested. Request it again.")
	}
	return e.Projects.At(current, baseCommit(q))
}

// admit repeats the admission of a queued request, and returns the spec to run with its project.
// The error has a refusal if the request must not run.
func (e *Executor) admit(ctx context.Context, q *model.Request) (spec model.RunSpec, _ *projects.Project, err error) {
	p, j, err := e.currentJob(q)
	if err != nil {
		return spec, nil, err
	}
	c := queue.Conditions{Now: e.Now(), Policy: e.policy(), Rules: new(RulesOf(j))}
	if c.Requester, err = e.activeUser(ctx, q.Requester.Name); err == nil && q.Approver != "" {
		c.Approver, err = e.activeUser(ctx, q.Approver)
	}
	if err != nil {
		return spec, nil, err
	}
	content, newest, err := e.contentFor(q, p)
	if err != nil && q.Approver != "" {
		return spec, nil, userError("The approval cannot be verified: %s.", err)
	}
	c.Content = content
	if text := queue.Admit(q, c).Refusal; text != "" {
		if q.Approver != "" && content != q.Content {
			text += newestFile(newest)
		}
		return spec, nil, model.UserError(text)
	}
	if pinned(q) {
		err = e.Projects.Restore(ctx, p, baseCommit(q))
	}
	if err == nil && (q.Options.Undo == nil || !pinned(q)) {
		err = validate(q.RunSpec, j) // the current list of ad hoc modules applies too
	}
	if err != nil {
		return spec, nil, err
	}
	current := j
	at, err := e.requestedProject(q, p)
	if err == nil && (at != p || pinned(q)) {
		if content = q.Content; q.Options.Ref == "" && q.Options.Undo == nil && q.Options.Remediation == nil {
			content.Branches = e.Projects.Branches(at)
		}
		j, err = at.Job(q.Job)
	}
	if err == nil {
		spec, err = e.buildSpec(withSecretAnswers(q, j), at, j, content)
	}
	if err != nil {
		return spec, nil, err
	}
	if q.Options.Undo != nil || q.Options.Remediation != nil || q.Options.Parent != nil { // Admit has applied the current ones too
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
		return e.withRef(q, spec, at)
	}
	return spec, at, nil
}

func newestFile(path string) string {
	if path == "" {
		return ""
	}
	return fmt.Sprintf(" The most recent change is to %q.", path)
}

// withSecretAnswers returns the spec of a request. One of a5dd2967 does not list its secret answers,
// but has one for every secret prompt.
func withSecretAnswers(q *model.Request, j *jobs.Job) model.RunSpec {
	s := q.RunSpec
	if s.Definition == nil {
		s.Options.SecretAnswers = nil
		for name, prompt := range j.Prompts {
			if prompt.Type == jobs.Secret {
				s.Options.SecretAnswers = append(s.Options.SecretAnswers, name)
			}
		}
		slices.Sort(s.Options.SecretAnswers)
	}
	return s
}

// Waits says what a pending request waits for. It is "" if the request is about to start.
func (e *Executor) Waits(ctx context.Context, q *model.Request) (string, error) {
	if q.State.Pending() && q.NeedsPlan() && (q.Options.PlanRequest != 0 || q.State == model.RequestAwaitingApproval) {
		return e.planWait(ctx, q)
	}
	if q.State == model.RequestAwaitingApproval {
		approvers, err := e.approvers(ctx, q)
		return cmp.Or(e.Outdated(q), approvers), err
	}
	if q.State != model.RequestQueued {
		return "", nil
	}
	may := model.PermissionsFrom(ctx)
	ctx = model.WithPermissions(ctx, nil) // hidden runs hold it back too
	pause, err := e.DB.Pause(ctx)
	if err != nil {
		return "", err
	}
	running, err := e.DB.RunningRequests(ctx)
	if err != nil {
		return "", err
	}
	if wait, err := e.waitReason(ctx, q, pause, running); wait != "" || err != nil {
		return withoutHiddenJob(wait, running, may), err
	}
	return e.noServer(ctx, q, running)
}

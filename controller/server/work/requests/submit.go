package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Executor *executor.Executor
	Sealer   *cluster.Sealer
	plans    core.Local[knownPlan]
	reaches  core.Local[reach]
}

// Submit requests a run for the user of ctx.
func (rs *Service) Submit(ctx context.Context, project, job string, o model.Options, reason string) (*model.Request, error) {
	q, err := rs.Draft(ctx, project, job, o, reason)
	if err != nil {
		return nil, err
	}
	return rs.Add(ctx, q)
}

// Add stores a draft as a new request, and announces it.
func (rs *Service) Add(ctx context.Context, q *model.Request) (*model.Request, error) {
	if err := rs.DB.Update(ctx, func(tx *store.Tx) error { return tx.AddRequest(ctx, q) }); err != nil {
		return nil, fmt.Errorf("requesting a run: %w", err)
	}
	rs.Announce(ctx, q)
	return q, nil
}

// Draft returns the request that Submit would store. It fetches a git project first, unless the
// request takes its commit from a check or from the run that it undoes.
func (rs *Service) Draft(ctx context.Context, project, job string, o model.Options, reason string) (*model.Request, error) {
	previews := rs.Previews()
	run, err := checkOf(o.Binding)
	if err != nil {
		return nil, err
	}
	if isBound := run != "" || o.Binding.Keep || o.Undo != nil; !isBound {
		if err := rs.refresh(ctx, project, job, o); err != nil {
			return nil, err
		}
	}
	o.WithholdsSecrets = false
	q, err := rs.draft(ctx, project, job, o, reason)
	if errors.As(err, new(model.UserError)) && !o.Binding.Keep {
		if changed := previews.changedProject(ctx, model.RunSpec{Project: project, Job: job}, run); changed != nil {
			return nil, changed
		}
	}
	if err != nil {
		return nil, err
	}
	if err := requireSecretsAgain(o, q); err != nil {
		return nil, err
	}
	previews.digestSecrets(q)
	if err := previews.Bind(ctx, q, o.Binding); err != nil {
		return nil, err
	}
	return q, nil
}

// refresh fetches a git project for a user who may request the run. It precedes the lookup of the
// job, which only the newest commit may have.
func (rs *Service) refresh(ctx context.Context, project, job string, o model.Options) error {
	if mayRequest := rs.Require(ctx, queue.RightToRequest(o), project, job) == nil; !mayRequest {
		return nil // draft refuses it, without revealing a hidden job
	}
	return rs.Projects.Refresh(ctx, project)
}

// draft is Draft without the fetch and the comparison with a preview.
func (rs *Service) draft(ctx context.Context, project, job string, o model.Options, reason string) (*model.Request, error) {
	user := auth.From(ctx)
	if user == nil {
		return nil, model.Errorf("This requires a user.")
	}
	if o = o.Requestable(); o.Undo != nil {
		o.Undo = new(*o.Undo)
		o.Undo.Adhoc = job == jobs.AdhocName
	}
	if user.Scope == model.ScopePlan {
		if err := requirePlainCheck(job, o); err != nil {
			return nil, err
		}
		o.StrictCheck = true
	}
	if err := rs.RequireOnJob(ctx, queue.RightToRequest(o), project, job); err != nil {
		return nil, err
	}
	if user.Scope == model.ScopePlan {
		if o.Binding.Keep {
			return nil, model.ForbiddenError("A token with the scope plan cannot run an earlier revision.")
		}
		if err := requireNewestContent(ctx, rs.Projects.Get(project)); err != nil {
			return nil, err
		}
	}
	reason, err := runspec.CleanReason(reason)
	if err != nil {
		return nil, err
	}
	s := model.RunSpec{Project: project, Job: job, Options: o, Requester: model.Requester{Kind: model.ByUser, Name: user.Name}, Reason: reason}
	if o.Undo != nil {
		if s, err = rs.CompleteUndo(ctx, s); err != nil {
			return nil, err
		}
		s.Options.WithholdsSecrets = o.WithholdsSecrets
	} else if o.Binding.Keep {
		if s, err = rs.Previews().keepRevision(ctx, s, o.Binding); err != nil {
			return nil, err
		}
	}
	s.Options.Binding = model.Binding{}
	q, err := rs.NewRequest(s, user)
	if err == nil && o.Undo == nil && !q.Options.KeepsPreviewed() {
		err = rs.pinRef(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	return q, nil
}

// NewRequest builds the spec of a run from what its requester chose, and admits it. user is nil
// for a trigger. The request is not stored yet. If it is refused, the result has what is known.
func (rs *Service) NewRequest(s model.RunSpec, user *model.User) (*model.Request, error) {
	q := &model.Request{RunSpec: s, Requested: rs.Now(), Server: rs.Cluster.ID, Attempt: 1}
	p, j, err := rs.CurrentJob(q)
	if err != nil {
		return q, err
	}
	content, _, contentErr := rs.Projects.Content(p)
	if pinned(q) {
		if p, err = projectAt(rs.Projects, q, p); err == nil {
			content = q.Content
			j, err = p.Job(q.Job)
		}
		if err != nil {
			return q, err
		}
	}
	if s.Options.Undo == nil { // nobody should approve a run that cannot start
		if err := rs.Projects.CheckFiles(p); err != nil {
			return q, err
		}
	}
	var secrets map[string]string
	if s.Options, secrets, err = runspec.SplitSecrets(s.Options, j); err != nil {
		return q, err
	}
	if j.Launch.Ref && s.Options.Ref == p.Ref && s.Options.Undo == nil {
		s.Options.Ref = ""
	}
	if q.RunSpec, err = rs.BuildSpec(s, p, j, content); err != nil {
		return q, err
	}
	if err := rs.CheckSteps(q, secrets, p, rs.Policy(), user); err != nil {
		return q, err
	}
	if s.Options.Parent != nil { // childOf completes it
		q.Sealed, err = rs.Seal(q.RunSpec, secrets)
		return q, err
	}
	d := queue.Admit(q, queue.Conditions{Now: q.Requested, Rules: &q.Rules, Content: content, Policy: rs.Policy(), Requester: user})
	switch {
	case d.Refusal != "":
		return q, model.UserError(d.Refusal)
	case d.NeedsApproval && contentErr != nil:
		return q, model.Errorf("This run cannot be approved: %s.", contentErr)
	case d.NeedsApproval:
		if err := runspec.Reviewable(q.Options, secrets); err != nil {
			return q, err
		}
		q.State, q.AwaitingSince = model.RequestAwaitingApproval, q.Requested
	default:
		q.State = model.RequestQueued
	}
	q.Sealed, err = rs.Seal(q.RunSpec, secrets)
	return q, err
}

// Announce follows the commit of a new request.
func (rs *Service) Announce(ctx context.Context, q *model.Request) {
	rs.Changed() // before the audit log, which may wait for the database
	if q.Requester.Kind != model.ByUser {
		ctx = auth.With(ctx, &model.User{Name: q.Requester.Name})
	}
	rs.Access.LogWhole(ctx, model.ActionRequest, q.FullName(), AuditText(q, AuditDetail(q)))
}

// AuditDetail describes a request for the audit log.
func AuditDetail(q *model.Request) string {
	var parts, prompts []string
	if q.Options.Command != nil {
		parts = append(parts, q.Options.Where())
	}
	if q.Options.Force {
		parts = append(parts, "outside its maintenance windows")
	}
	parts = append(parts, q.Reason, q.Error)
	for _, prompt := range runspec.PromptList(q.RunSpec) {
		prompts = append(prompts, fmt.Sprintf("%s=%.200q", prompt[0], prompt[1]))
	}
	parts = append(parts, strings.Join(prompts, " "))
	if q.Options.Command == nil && q.Options.Limited() {
		parts = append(parts, "on "+q.Options.Where())
	}
	parts = append(parts, strings.Join(q.Options.Launch(), ", "))
	if (q.Options.KeepsPreviewed() || q.Options.Remediation != nil) && q.Content.Commit != "" { // it may not be the newest
		parts = append(parts, "commit "+model.ShortCommit(q.Content.Commit))
	}
	if q.Options.Check {
		parts = append(parts, "check mode")
	}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ": ")
}

package executor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

// Submit requests a run for the user of ctx.
func (e *Executor) Submit(ctx context.Context, project, job string, o model.Options, reason string) (*model.Request, error) {
	return e.submit(ctx, project, job, o, reason, func(tx *store.Tx, q *model.Request) (*model.Request, error) { return q, tx.AddRequest(ctx, q) })
}

const (
	// doubleClickWithin is how soon a second click or press of Enter counts as the same one.
	doubleClickWithin = 3 * time.Second
	// finishedClickWithin replaces it once the first run has finished.
	finishedClickWithin = 300 * time.Millisecond
)

// SubmitOnce is Submit for a form. A double click returns the first request.
func (e *Executor) SubmitOnce(ctx context.Context, project, job string, o model.Options, reason string) (*model.Request, error) {
	return e.submit(ctx, project, job, o, reason, func(tx *store.Tx, q *model.Request) (*model.Request, error) {
		recent, err := tx.RecentRequests(ctx, project, job, q.Requested.Add(-doubleClickWithin))
		if err != nil {
			return nil, err
		}
		for _, first := range recent {
			age := q.Requested.Sub(first.Requested).Abs()
			if (first.State.Open() && age < doubleClickWithin || first.State == model.RequestFinished && age < finishedClickWithin) &&
				first.WithoutPlan().Digest() == q.Digest() && maps.Equal(e.unseal(first), e.unseal(q)) {
				return first, nil
			}
		}
		return q, tx.AddRequest(ctx, q)
	})
}

func (e *Executor) submit(ctx context.Context, project, job string, o model.Options, reason string, add func(*store.Tx, *model.Request) (*model.Request, error)) (*model.Request, error) {
	user := auth.From(ctx)
	if user == nil {
		return nil, userError("This requires a user.")
	}
	if o = o.Requestable(); o.Undo != nil {
		o.Undo = &model.Undo{Run: o.Undo.Run, Credentials: o.Undo.Credentials, Handlers: o.Undo.Handlers, Purge: o.Undo.Purge, Adhoc: job == jobs.AdhocName}
	}
	if err := e.requireOnJob(ctx, queue.RightToRequest(o), project, job); err != nil {
		return nil, err
	}
	reason, err := cleanReason(reason)
	if err != nil {
		return nil, err
	}
	s := model.RunSpec{Project: project, Job: job, Options: o, Requester: model.Requester{Kind: model.ByUser, Name: user.Name}, Reason: reason}
	if o.Undo != nil {
		if s, err = e.completeUndo(ctx, s); err != nil {
			return nil, err
		}
	}
	q, err := e.newRequest(s, user)
	if err == nil && o.Undo == nil {
		err = e.pinRef(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	var stored *model.Request
	if err := e.DB.Update(ctx, func(tx *store.Tx) (err error) { stored, err = add(tx, q); return err }); err != nil {
		return nil, fmt.Errorf("requesting a run: %w", err)
	}
	if stored == q {
		e.announce(ctx, q)
	}
	return stored, nil
}

// newRequest builds the spec of a run from what its requester chose, and admits it. user is nil
// for a trigger. The request is not stored yet. If it is refused, the result has what is known.
func (e *Executor) newRequest(s model.RunSpec, user *model.User) (*model.Request, error) {
	q := &model.Request{RunSpec: s, Requested: e.Now(), Server: e.Cluster.ID, Attempt: 1}
	p, j, err := e.currentJob(q)
	if err != nil {
		return q, err
	}
	content, _, contentErr := e.Projects.Content(p)
	if pinned(q) {
		if p, err = e.Projects.At(p, baseCommit(q)); err == nil {
			content = q.Content
			j, err = p.Job(q.Job)
		}
		if err != nil {
			return q, err
		}
	}
	var secrets map[string]string
	if s.Options, secrets, err = splitSecrets(s.Options, j); err != nil {
		return q, err
	}
	if j.Launch.Ref && s.Options.Ref == p.Ref && s.Options.Undo == nil {
		s.Options.Ref = ""
	}
	if q.RunSpec, err = e.buildSpec(s, p, j, content); err != nil {
		return q, err
	}
	if err := e.checkSteps(q, secrets, p, e.policy(), user); err != nil {
		return q, err
	}
	if s.Options.Parent != nil { // childOf completes it
		q.Sealed, err = e.seal(q.RunSpec, secrets)
		return q, err
	}
	d := queue.Admit(q, queue.Conditions{Now: q.Requested, Rules: &q.Rules, Content: content, Policy: e.policy(), Requester: user})
	switch {
	case d.Refusal != "":
		return q, model.UserError(d.Refusal)
	case d.NeedsApproval && contentErr != nil:
		return q, userError("This run cannot be approved: %s.", contentErr)
	case d.NeedsApproval:
		if err := reviewable(q.Options, secrets); err != nil {
			return q, err
		}
		q.State, q.AwaitingSince = model.RequestAwaitingApproval, q.Requested
	default:
		q.State = model.RequestQueued
	}
	q.Sealed, err = e.seal(q.RunSpec, secrets)
	return q, err
}

// announce follows the commit of a new request.
func (e *Executor) announce(ctx context.Context, q *model.Request) {
	e.changed() // before the audit log, which may wait for the database
	if q.Requester.Kind != model.ByUser {
		ctx = auth.With(ctx, &model.User{Name: q.Requester.Name})
	}
	e.Access.LogWhole(ctx, model.ActionRequest, q.FullName(), auditDetail(q))
}

// auditDetail describes a request for the audit log.
func auditDetail(q *model.Request) string {
	var parts, prompts []string
	if q.Options.Command != nil {
		parts = append(parts, q.Options.Where())
	}
	if q.Options.Force {
		parts = append(parts, "outside its maintenance windows")
	}
	parts = append(parts, q.Reason, q.Error)
	for _, prompt := range PromptList(q.RunSpec) {
		prompts = append(prompts, fmt.Sprintf("%s=%.200q", prompt[0], prompt[1]))
	}
	parts = append(parts, strings.Join(prompts, " "))
	if q.Options.Command == nil && q.Options.Limited() {
		parts = append(parts, "on "+q.Options.Where())
	}
	parts = append(parts, strings.Join(q.Options.Launch(), ", "))
	if q.Options.Check {
		parts = append(parts, "check mode")
	}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ": ")
}

// refusal returns the text of an error that says why a run is not admitted, or "".
func refusal(err error) string {
	if text, ok := errors.AsType[model.UserError](err); ok {
		return string(text)
	}
	text, _ := errors.AsType[model.NotFoundError](err)
	return string(text)
}

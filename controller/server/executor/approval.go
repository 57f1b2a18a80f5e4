package executor

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

var errDecided = model.Conflict("This run is no longer awaiting approval.")

// Approve queues a request for the user of ctx. digest is that of the spec the user saw. It may be
// "" unless the plan was replaced: nothing else changes a spec once it can be approved.
func (e *Executor) Approve(ctx context.Context, id int64, digest string) error {
	q, err := e.Request(ctx, id)
	if err != nil {
		return err
	}
	user := auth.From(ctx)
	if user != nil && q.Approver == user.Name && q.State != model.RequestCanceled && q.State != model.RequestFailed { // a double click
		return nil
	}
	if err := errors.Join(e.mayDecide(user, q), ignoring(e.bind(ctx, q), store.ErrRequestChanged)); err != nil {
		return err
	}
	if text := e.Outdated(q); text != "" {
		return model.Conflict(text)
	}
	err = e.replaceOldPlan(ctx, q)
	if errors.Is(err, store.ErrRequestChanged) {
		return e.Approve(ctx, id, digest)
	}
	if err != nil {
		return err
	}
	if q.Options.ReplacedPlan != "" && q.Options.PlanFor == 0 && (digest != q.Digest() || q.NeedsPlan()) {
		return model.Conflict(e.PlanNotice(ctx, q) + " Review the request again, and approve it with its new digest.")
	}
	if q.NeedsPlan() {
		return model.Conflict("The plan of this run is not ready. Review it before you approve.")
	}
	if err := reviewable(q.Options, e.unseal(q)); err != nil { // a5dd2967 may have stored it
		return err
	}
	if digest != "" && digest != q.Digest() {
		return model.Conflict("The digest does not match this request. Review the request again.")
	}
	err = e.apply(ctx, q, queue.Approve, func(next *model.Request) { next.Approver, next.ApprovedDigest = user.Name, q.Digest() })
	if errors.Is(err, store.ErrRequestChanged) {
		return errDecided
	}
	if err == nil {
		e.Access.LogWhole(ctx, "run approved", q.FullName(), strings.TrimSuffix("requested by "+q.Requester.Name+": "+auditDetail(q), ": "))
	}
	return err
}

// Reject denies a request its approval, for the user of ctx.
func (e *Executor) Reject(ctx context.Context, id int64, reason string) error {
	q, err := e.Request(ctx, id)
	if err != nil {
		return err
	}
	user := auth.From(ctx)
	if err := e.mayDecide(user, q); err != nil {
		return err
	}
	if reason, err = cleanReason(reason); err != nil {
		return err
	}
	err = e.apply(ctx, q, queue.Reject, because(model.CauseRejected, strings.TrimSpace("Rejected by "+user.Name+". "+reason)))
	if errors.Is(err, store.ErrRequestChanged) {
		return errDecided
	}
	if err == nil {
		e.Access.Log(ctx, "run rejected", q.FullName(), strings.TrimSuffix("requested by "+q.Requester.Name+": "+reason, ": "))
	}
	return err
}

// mayDecide fails unless a user may approve or reject a request.
func (e *Executor) mayDecide(user *model.User, q *model.Request) error {
	c := e.conditions(q)
	switch text := queue.RefuseApprover(q, user, c); {
	case q.State != model.RequestAwaitingApproval:
		return errDecided
	case text != "":
		return model.ForbiddenError(text)
	case !c.Now.Before(queue.Expires(q, c)):
		return userError("The request has expired.")
	case c.Rules == nil:
		return userError("There is no job %s.", q.FullName())
	}
	return nil
}

// MayDecide reports whether the user of ctx may approve or reject a request.
func (e *Executor) MayDecide(ctx context.Context, q *model.Request) bool {
	return !q.NeedsPlan() && e.mayDecide(auth.From(ctx), q) == nil
}

// AwaitingUser returns the requests and pipelines that the user of ctx may approve, without outdated ones.
func (e *Executor) AwaitingUser(ctx context.Context) ([]*model.Request, error) {
	open, err := e.DB.OpenRequests(ctx)
	return slices.DeleteFunc(open, func(q *model.Request) bool {
		return (q.State != model.RequestAwaitingApproval || !e.MayDecide(ctx, q) || e.Outdated(q) != "") && !e.awaitsDecision(ctx, q)
	}), err
}

// Outdated says why a pending request that needs approval cannot run as the project is now, or "".
func (e *Executor) Outdated(q *model.Request) string {
	if !needsApproval(q) {
		return ""
	}
	p, _, err := e.currentJob(q)
	if err != nil {
		return err.Error()
	}
	switch content, newest, err := e.contentFor(q, p); {
	case q.Unsupported:
		return "This request was created by a newer release of Volant. Open it on a server of that release."
	case err != nil:
		return "The project cannot be compared with the request: " + err.Error() + "."
	case content != q.Content:
		return "The project has changed since this run was requested. Request it again." + newestFile(newest)
	}
	return ""
}

// needsApproval reports whether a pending request awaits an approval or has one.
func needsApproval(q *model.Request) bool {
	return q.State == model.RequestAwaitingApproval || q.State == model.RequestQueued && q.Approver != ""
}

// approvers says who can approve a request.
func (e *Executor) approvers(ctx context.Context, q *model.Request) (string, error) {
	c := e.conditions(q)
	groups := queue.ApproverGroups(q, c)
	if c.Rules == nil || len(groups) == 0 {
		return "The job has changed or was removed since this run was requested.", nil
	}
	names, err := e.ApproverNames(ctx, q)
	if len(names) == 0 {
		return "Approval is required from another member of the team " + groups[0] + ", but no other member can approve.", err
	}
	return "Approval is required from another member of the team " + groups[0] + ": " + strings.Join(names, ", ") + ".", err
}

// bind gives a request that a5dd2967 wrote its spec, if it needs approval: from then on, a change
// to the project is noticed. Other requests of that release get theirs when they start.
func (e *Executor) bind(ctx context.Context, q *model.Request) error {
	if q.Definition != nil || q.Unsupported || !needsApproval(q) {
		return nil
	}
	p, j, err := e.currentJob(q)
	if err != nil {
		return nil //nolint:nilerr // admission reports it
	}
	content, _, err := e.Projects.Content(p)
	if err != nil || content.Commit != q.Content.Commit {
		return nil //nolint:nilerr // the same
	}
	if q.Attempt > 1 { // its retries drop the spec
		first, err := e.DB.RetriedRequest(ctx, q)
		if err != nil {
			return err
		}
		if first != nil && first.Definition != nil {
			content = first.Content
		}
	}
	spec, err := e.buildSpec(withSecretAnswers(q, j), p, j, content)
	if err != nil {
		return nil //nolint:nilerr // the same
	}
	return e.apply(ctx, q, queue.Bind, func(next *model.Request) {
		if next.Definition == nil {
			next.RunSpec = spec
		}
	})
}

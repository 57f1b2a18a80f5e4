package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// ErrDecided means that a request was approved, rejected or closed meanwhile.
var ErrDecided = model.Conflict("This run is no longer awaiting approval.")

// Approve queues a request for the user of ctx. digest is that of the spec the user saw. It may be
// "" unless the plan was replaced: nothing else changes a spec once it can be approved.
//
// previewed is the prediction of a check that the user has seen, or nil. A request that has no
// check or plan of its own is held to that one while it is queued.
func (rs *Service) Approve(ctx context.Context, id int64, digest string, previewed *model.Previewed) error {
	q, err := rs.Request(ctx, id)
	if err != nil {
		return err
	}
	user := auth.From(ctx)
	unbound := q.RunSpec // as it was before an approval bound it
	unbound.Options.Previewed = nil
	repeated := user != nil && q.Approver == user.Name && slices.Contains([]string{"", q.ApprovedDigest, q.Digest(), unbound.Digest()}, digest)
	if repeated && q.State != model.RequestCanceled && q.State != model.RequestFailed && q.Pipeline != model.PipelineAwaitingApproval { // a double click
		return nil
	}
	if err := rs.requireDecide(user, q); err != nil {
		return err
	}
	if text := rs.Unrunnable(ctx, q); text != "" {
		return model.Conflict(text)
	}
	err = rs.ReplaceOldPlan(ctx, q)
	if errors.Is(err, store.ErrRequestChanged) {
		return rs.Approve(ctx, id, digest, previewed)
	}
	if err != nil {
		return err
	}
	if q.Options.ReplacedPlan != "" && q.Options.PlanFor == 0 && (digest != q.Digest() || q.NeedsPlan()) {
		return model.Conflict(rs.PlanNotice(ctx, q) + " Review the request again, and approve it with its new digest.")
	}
	if q.NeedsPlan() {
		return model.Conflict("The plan of this run is not ready. Review it before you approve.")
	}
	if err := runspec.Reviewable(q.Options, rs.Unseal(q)); err != nil { // 0.2.0 may have stored it
		return err
	}
	if digest != "" && digest != q.Digest() {
		return model.Conflict("The digest does not match this request. Review the request again.")
	}
	err = rs.Apply(ctx, q, queue.Approve, func(next *model.Request) {
		if next.Options.Previewed == nil && !next.Options.Planned() {
			next.Options.Previewed = previewed
		}
		next.Approver, next.ApprovedDigest, next.Approved = user.Name, next.Digest(), rs.Now()
	})
	if errors.Is(err, store.ErrRequestChanged) {
		return ErrDecided
	}
	if err == nil {
		rs.Access.LogWhole(ctx, "run approved", q.FullName(), AuditText(q, AuditDetail(q)))
	}
	return err
}

// Reject denies a request its approval, for the user of ctx.
func (rs *Service) Reject(ctx context.Context, id int64, reason string) error {
	q, err := rs.Request(ctx, id)
	if err != nil {
		return err
	}
	user := auth.From(ctx)
	if err := rs.requireDecide(user, q); err != nil {
		return err
	}
	if reason, err = runspec.CleanReason(reason); err != nil {
		return err
	}
	err = rs.Apply(ctx, q, queue.Reject, Because(model.CauseRejected, strings.TrimSpace("Rejected by "+user.Name+". "+reason)))
	if errors.Is(err, store.ErrRequestChanged) {
		return ErrDecided
	}
	if err == nil {
		rs.Audit(ctx, "run rejected", q, reason)
	}
	return err
}

// requireDecide fails unless a user may approve or reject a request.
func (rs *Service) requireDecide(user *model.User, q *model.Request) error {
	c := rs.Conditions(q)
	switch text := queue.RefuseApprover(q, user, c); {
	case q.Pipeline == model.PipelineAwaitingApproval:
		return model.Conflict(fmt.Sprintf("This request has started, and its pipeline awaits approval. Run volant pipeline approve %d, or volant pipeline reject %[1]d.", q.ID))
	case q.State != model.RequestAwaitingApproval:
		return ErrDecided
	case text != "":
		return model.ForbiddenError(text)
	case !c.Now.Before(queue.Expires(q, c)):
		return model.Errorf("The request has expired.")
	case c.Rules == nil:
		return model.Errorf("There is no job %s.", q.FullName())
	}
	return nil
}

// MayDecide reports whether the user of ctx may approve or reject a request.
func (rs *Service) MayDecide(ctx context.Context, q *model.Request) bool {
	return !q.NeedsPlan() && rs.requireDecide(auth.From(ctx), q) == nil
}

// Outdated says why a pending request that needs approval cannot run as the project is now, or "".
func (rs *Service) Outdated(q *model.Request) string {
	if !NeedsApproval(q) {
		return ""
	}
	p, _, err := rs.CurrentJob(q)
	if err != nil {
		return err.Error()
	}
	switch content, newest, err := rs.contentFor(q, p); {
	case q.Unsupported:
		return unsupported
	case err != nil:
		return "The project cannot be compared with the request: " + err.Error() + "."
	case content != q.Content:
		return projectChanged + newestFile(newest)
	}
	return ""
}

// Void says why a request can no longer be approved, or "". Unlike Outdated, it leaves out what
// may only mean that this server is not ready.
func Void(ctx context.Context, rs *Service, q *model.Request) (string, error) {
	if behind, err := rs.Projects.Behind(ctx, q.Project); behind || err != nil {
		return "", err
	}

	p, _, err := rs.CurrentJob(q)
	if errors.As(err, new(model.NotFoundError)) && len(p.Jobs) > 0 && len(p.Errors) == 0 {
		return "The job was removed since this run was requested.", nil
	}
	if err != nil || !rs.Projects.Ready(p, q.Requested) {
		return "", nil //nolint:nilerr // the project may recover
	}

	content, newest, err := rs.contentFor(q, p)
	if err != nil || content == q.Content {
		return "", nil //nolint:nilerr // the same
	}
	return projectChanged + newestFile(newest), nil
}

const (
	projectChanged = "The project has changed since this run was requested. Request it again."
	unsupported    = "This request was created by a newer release of Volant. Install that release, or cancel the request."
)

// NeedsApproval reports whether a pending request awaits an approval or has one.
func NeedsApproval(q *model.Request) bool {
	return q.State == model.RequestAwaitingApproval || q.State == model.RequestQueued && q.Approver != ""
}

// approvers says who can approve a request.
func (rs *Service) approvers(ctx context.Context, q *model.Request) (string, error) {
	c := rs.Conditions(q)
	groups := queue.ApproverGroups(q, c)
	if c.Rules == nil || len(groups) == 0 {
		return "The job has changed or was removed since this run was requested.", nil
	}
	names, err := rs.ApproverNames(ctx, q)
	if len(names) == 0 {
		return "Approval is required from another member of the team " + groups[0] + ", but no other member can approve.", err
	}
	return "Approval is required from another member of the team " + groups[0] + ": " + strings.Join(names, ", ") + ".", err
}

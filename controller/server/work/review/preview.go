package review

import (
	"context"
	"maps"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
)

// Expected is what an approver is told about the changes of a request.
type Expected struct {
	*requests.Preview
	Request    int64
	MayRequest bool  // the user may call RequestPreview
	Pending    int64 // the open request of a check of the same run, or 0
}

// Expected returns the preview of a request or a pipeline of steps that awaits approval, or nil.
func (rv *Service) Expected(ctx context.Context, q *model.Request) (*Expected, error) {
	stepsWait := q.Pipeline == model.PipelineAwaitingApproval && q.PipelineKind() == model.PipelineSteps
	if q.State != model.RequestAwaitingApproval && !stepsWait {
		return nil, nil
	}
	p, err := rv.Requests.Previews().Of(ctx, q)
	if err != nil {
		return nil, err
	}
	e := &Expected{Preview: p, Request: q.ID, MayRequest: rv.mayPreview(ctx, q)}
	open, err := rv.DB.OpenRequestsOfJob(ctx, q.Project, q.Job)
	for _, check := range open {
		if check.ID != q.ID && check.Options.Check && requests.HaveSameEffect(q, check) {
			e.Pending = check.ID
		}
	}
	return e, err
}

// mayPreview reports whether the user of ctx may request the check of a request or a pipeline of
// steps that awaits approval. The check has the secret answers of the request, so only its
// requester and its approvers may.
func (rv *Service) mayPreview(ctx context.Context, q *model.Request) bool {
	user := auth.From(ctx)
	if !hasOwnCheck(q) || !rv.Requests.Derived().MayRequest(ctx, q.Project, q.Job) {
		return false
	}
	if q.Pipeline == model.PipelineAwaitingApproval {
		return q.Requester.Is(user.Name) || rv.Rollouts.AwaitsDecision(ctx, q)
	}
	mayUse := q.Requester.Is(user.Name) || rv.Requests.MayDecide(ctx, q)
	return q.State == model.RequestAwaitingApproval && mayUse && rv.Requests.Outdated(q) == ""
}

// hasOwnCheck reports whether a check can preview a request before its approval. That of another
// ref or of an ad hoc command needs approval too, and a plan is the better preview. A check of a
// rollback would give the hosts pending changes that the project does not have.
func hasOwnCheck(q *model.Request) bool {
	o := q.Options
	needsApproval := o.Ref != "" || o.Command != nil
	return requests.HasCompleteSpec(q) && !needsApproval && !o.Check && !o.Planned() && !q.NeedsPlan() && o.Parent == nil && o.Rollback == nil
}

// RequestPreview requests the check of a request for the user of ctx.
func (rv *Service) RequestPreview(ctx context.Context, id int64) (*model.Request, error) {
	q, err := rv.Requests.Request(ctx, id)
	if err != nil {
		return nil, err
	}
	if !rv.mayPreview(ctx, q) {
		return nil, model.Conflict("This request cannot be previewed now, or you may not preview it.")
	}

	s := q.RunSpec
	o := &s.Options
	o.Check, o.Force, o.SecretsDigest = true, false, ""
	if !o.KeepsPreviewed() {
		o.Previewed = nil
	}
	if o.Undo != nil {
		o.Undo = new(o.Undo.WithoutConsent())
	}
	o.Answers = map[string]string{}
	maps.Copy(o.Answers, q.Options.Answers)
	maps.Copy(o.Answers, rv.Requests.Unseal(q))
	same := model.Binding{Shown: requests.Unpredicted(q.RunSpec).Shown} // a pipeline may be behind the project
	return rv.Requests.Derived().Submit(ctx, s, same, "Preview of request "+strconv.FormatInt(id, 10)+".")
}

// Approve is requests.Service.Approve for a user who has been shown a preview. It refuses if that
// no longer predicts the request.
func (rv *Service) Approve(ctx context.Context, id int64, digest, shown string) error {
	q, err := rv.Requests.Request(ctx, id)
	if err != nil {
		return err
	}
	bound := *q
	if rv.Requests.MayDecide(ctx, q) && rv.Requests.Outdated(q) == "" && requests.HasCompleteSpec(q) { // otherwise the approval says why
		if err := rv.Requests.Previews().Bind(ctx, &bound, model.Binding{Shown: shown}); err != nil {
			return err
		}
	}
	return rv.Requests.Approve(ctx, id, digest, bound.Options.Previewed)
}

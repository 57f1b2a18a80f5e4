package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
)

// CompleteSpecs finishes the migration of the pending requests of 0.2.0, which the store cannot do
// without the projects. It must be called before the queue starts.
//
// Each request gets the definition and the content that its project has now, and an approval is
// tied to the result. From then on it is like any other. One whose job is gone or whose approved
// commit was replaced keeps its incomplete spec, for which admission refuses it.
func (rs *Service) CompleteSpecs(ctx context.Context) error {
	open, err := rs.DB.OpenRequests(ctx)
	for _, q := range open {
		if q.State.Pending() && q.Definition == nil && !q.Unsupported {
			err = errors.Join(err, core.OfRequest(q.ID, core.Ignore(rs.completeSpec(ctx, q), store.ErrRequestChanged)))
		}
	}
	return err
}

func (rs *Service) completeSpec(ctx context.Context, q *model.Request) error {
	spec, err := rs.specOfNow(ctx, q)
	if err != nil {
		rs.Log.Warn("A request of an earlier release does not fit its project", "request", q.ID, "error", err)
		return nil
	}

	return rs.Apply(ctx, q, queue.Bind, func(next *model.Request) {
		if next.Definition != nil || next.ApprovedDigest != "" { // another server or an approver was first
			return
		}
		next.RunSpec = spec
		if next.Approver != "" {
			next.ApprovedDigest = spec.Digest()
		}
	})
}

// specOfNow returns the spec that a request of 0.2.0 would get if it were made now.
func (rs *Service) specOfNow(ctx context.Context, q *model.Request) (spec model.RunSpec, _ error) {
	_, _, jobErr := rs.CurrentJob(q)
	if behind, _ := rs.Projects.Behind(ctx, q.Project); behind || jobErr != nil {
		_ = rs.Projects.Sync(model.Unrestricted(ctx), q.Project) // a failure shows in the next steps
	}

	p, j, err := rs.CurrentJob(q)
	if err != nil {
		return spec, err
	}
	content, _, err := rs.Projects.Content(p)
	if err != nil {
		return spec, fmt.Errorf("reading the project: %w", err)
	}
	if NeedsApproval(q) && content.Commit != q.Content.Commit {
		return spec, errors.New("the project has another commit than the one to approve")
	}

	// 0.2.0 dropped the spec when it retried the request of a later release. The approval covers
	// only the content of that request.
	if NeedsApproval(q) && q.Attempt > 1 {
		first, err := rs.DB.RetriedRequest(ctx, q)
		if err != nil {
			return spec, fmt.Errorf("reading the request that it retries: %w", err)
		}
		if first != nil && first.Definition != nil {
			content = first.Content
		}
	}

	// 0.2.0 did not list the secret answers, but required one for every secret prompt.
	spec = q.RunSpec
	spec.Options.SecretAnswers = nil
	for name, prompt := range j.Prompts {
		if prompt.DeclaredSecret() {
			spec.Options.SecretAnswers = append(spec.Options.SecretAnswers, name)
		}
	}
	slices.Sort(spec.Options.SecretAnswers)
	return rs.BuildSpec(spec, p, j, content)
}

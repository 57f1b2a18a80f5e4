// Package review gathers what an approver is shown about a request.
//
// That includes its plan, the waves that a rollout would have, and what an undo could not reverse.
// The diffs of private files are decrypted only if the job has plan_private_diffs and the user may
// approve the request or its next wave.
//
// Packages ui and api show the results. The approval itself is stored by package requests or, for a
// stage of a pipeline, by rollouts.
package review

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/rollouts"
	"volant/controller/server/work/runspec"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Requests *requests.Service
	Rollouts *rollouts.Service
}

// Review returns what an approver is shown besides the spec. All but the prompts is set only
// while the request awaits approval.
func (rv *Service) Review(ctx context.Context, q *model.Request) (*model.Review, error) {
	r := &model.Review{Prompts: runspec.PromptValues(q.RunSpec)}
	if q.State != model.RequestAwaitingApproval {
		return r, nil
	}
	if p := rv.Projects.Get(q.Project); p.Commit == q.Content.Commit && p.Author != "" {
		r.Subject, r.Author = p.Subject, p.Author
	} else {
		r.Subject, r.Author = rv.Projects.Describe(ctx, q.Project, q.Content.Commit)
	}
	r.Expires, r.HostsError = queue.Expires(q, rv.Requests.Conditions(q)), "They have not been listed yet."
	if q.Listing != nil {
		r.Hosts, r.HostsError = q.Listing.Hosts, q.Listing.Error
	}
	if p, err := rv.Requests.PlanOf(ctx, q); err == nil { // the page shows an error
		r.Plan = strings.TrimSpace(p.Summary().String() + " " + rv.Requests.PlanNotice(ctx, q))
	}
	return r, nil
}

// AwaitingUser returns the requests and pipelines that the user of ctx may approve, without outdated ones.
func (rv *Service) AwaitingUser(ctx context.Context) ([]*model.Request, error) {
	open, err := rv.DB.OpenRequests(ctx)
	return slices.DeleteFunc(open, func(q *model.Request) bool { return !rv.AwaitsUser(ctx, q) }), err
}

// AwaitsUser reports whether the user of ctx can approve a request or its pipeline now.
func (rv *Service) AwaitsUser(ctx context.Context, q *model.Request) bool {
	if q.State == model.RequestAwaitingApproval {
		return rv.Requests.MayDecide(ctx, q) && rv.Requests.Unrunnable(ctx, q) == ""
	}
	return rv.Rollouts.AwaitsDecision(ctx, q)
}

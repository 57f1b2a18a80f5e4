package executor

import (
	"context"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/queue"
)

// Review returns what an approver is shown besides the spec. All but the prompts is set only
// while the request awaits approval.
func (e *Executor) Review(ctx context.Context, q *model.Request) (*model.Review, error) {
	r := &model.Review{Prompts: PromptValues(q.RunSpec)}
	if q.State != model.RequestAwaitingApproval {
		return r, nil
	}
	if p := e.Projects.Get(q.Project); p.Commit == q.Content.Commit && p.Author != "" {
		r.Subject, r.Author = p.Subject, p.Author
	} else {
		r.Subject, r.Author = e.Projects.Describe(ctx, q.Project, q.Content.Commit)
	}
	r.Expires, r.HostsError = queue.Expires(q, e.conditions(q)), "They have not been listed yet."
	if q.Listing != nil {
		r.Hosts, r.HostsError = q.Listing.Hosts, q.Listing.Error
	}
	if p, err := e.PlanOf(ctx, q); err == nil { // the page shows an error
		r.Plan = strings.TrimSpace(p.Summary().String() + " " + e.PlanNotice(ctx, q))
	}
	if q.Options.Undo != nil {
		var err error
		r.LastCheck, err = e.lastPreview(ctx, q.Options.Undo.Run)
		return r, err
	}
	checks, err := e.History.Index.Runs(ctx, model.RunQuery{Job: q.FullName(), Check: "yes", NoUndo: true, Limit: 1})
	if len(checks) > 0 && q.Options.Command == nil {
		r.LastCheck = checks[0]
	}
	return r, err
}

// expire closes a request that has awaited approval for too long. The timeout of one that an
// earlier release stored begins now.
func (e *Executor) expire(ctx context.Context, q *model.Request) error {
	if q.State != model.RequestAwaitingApproval || q.Unsupported {
		return nil
	}
	c := e.conditions(q)
	if q.AwaitingSince.IsZero() {
		return e.apply(ctx, q, queue.Bind, func(next *model.Request) { next.AwaitingSince = c.Now })
	}
	at := queue.Expires(q, c)
	if c.Now.Before(at) {
		return nil
	}
	message := "The request expired because it was not approved by " + at.UTC().Format(time.DateTime) + " UTC."
	if err := e.apply(ctx, q, queue.Expire, because(model.CauseExpired, message)); err != nil {
		return err
	}
	e.Access.Log(ctx, "run expired", q.FullName(), "requested by "+q.Requester.Name+": "+message)
	return nil
}

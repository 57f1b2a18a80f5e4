package executor

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
	"volant/wire"
)

// Only the release that made a plan can apply it. After an upgrade, a pending request gets a new plan
// and loses its approval. A pipeline that has started cannot, because its stages come from its plan.

// planRelease returns the release that made the plan to which a request is held. ok is false if it
// has none, or if that cannot be read.
func (e *Executor) planRelease(ctx context.Context, q *model.Request) (release string, ok bool) {
	if q.Options.Plan == nil {
		return "", false
	}
	known := e.localOf(q)
	if known.planRun == q.Options.Plan.Run {
		return known.planRelease, true
	}
	p, err := e.planOf(ctx, q)
	if err != nil {
		return "", false
	}
	e.update(q, func(l *local) { l.planRun, l.planRelease = p.Ref.Run, p.Inputs.Release })
	return p.Inputs.Release, true
}

// mustReplan reports whether a pending request must not keep a plan of a release. Each release
// replaces it at most once.
func (e *Executor) mustReplan(q *model.Request, release string) bool {
	in := q.Options.Parent
	shared := in != nil && (in.Kind == model.StageWave || in.Kind == model.StageSlice)
	return !shared && wire.OlderRelease(release, e.Version) && wire.OlderRelease(q.Options.PlanRelease, e.Version)
}

// replaceOldPlan discards the plan of a pending request if an earlier release made it.
func (e *Executor) replaceOldPlan(ctx context.Context, q *model.Request) error {
	release, ok := e.planRelease(ctx, q)
	if !ok || !e.mustReplan(q, release) {
		return nil
	}
	return e.discardPlan(ctx, q, release)
}

// discardPlan returns a pending request to its state before its plan, which release made.
func (e *Executor) discardPlan(ctx context.Context, q *model.Request, release string) error {
	err := e.commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		now, err := tx.Request(ctx, q.ID)
		if now == nil || now.Digest() != q.Digest() {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		event := queue.Bind
		if needsApproval(now) {
			event = queue.Replan
		}
		err = tx.ResetApprovalNotified(ctx, q.ID)
		if err != nil {
			return nil, err
		}
		return transition(ctx, tx, q, event, func(next *model.Request) {
			next.RunSpec, next.Approver, next.ApprovedDigest, next.Listing = next.WithoutPlan(), "", "", nil
			next.Options.PlanRelease, next.Options.ReplacedPlan = e.Version, cmp.Or(release, "unknown")
			if event == queue.Replan {
				next.AwaitingSince = e.Now()
			}
		})
	})
	if err == nil {
		e.Access.Log(ctx, "plan replaced", q.FullName(), fmt.Sprintf("request %d: %s", q.ID, e.PlanNotice(ctx, q)))
	}
	return err
}

// PlanNotice says how an upgrade affects the plan of an open request, or returns "".
func (e *Executor) PlanNotice(ctx context.Context, q *model.Request) string {
	if q.Delegated {
		release, ok := e.planRelease(ctx, q)
		if ok && wire.OlderRelease(release, e.Version) {
			return e.oldPlan(release)
		}
	}
	if q.Options.ReplacedPlan == "" || q.Options.PlanFor != 0 || !q.State.Pending() || q.Approver != "" {
		return ""
	}
	text := "The earlier plan of this request was discarded, because Volant " + q.Options.ReplacedPlan + " made it and the server has been upgraded."
	if q.State == model.RequestAwaitingApproval {
		text += " The new plan needs its own approval."
	}
	return text
}

// oldPlan says why the plan of an earlier release is not applied.
func (e *Executor) oldPlan(release string) string {
	return fmt.Sprintf("The plan was made by Volant %s, and Volant %s cannot apply it. To change the remaining hosts, request the job again.", release, e.Version)
}

// forOtherRelease reports whether a request is left to another server, which has the release of its plan.
func (e *Executor) forOtherRelease(ctx context.Context, q *model.Request, servers []model.Server) bool {
	release, ok := e.planRelease(ctx, q)
	return ok && release != e.Version && slices.ContainsFunc(servers, func(s model.Server) bool {
		return s.Release == release && s.Up() && !s.Draining && !e.Cluster.Is(s.ID) && !e.Cluster.LacksProject(s.ID, q.Project)
	})
}

// hasOlderServer reports whether another server is up that could not apply a plan of a release.
func (e *Executor) hasOlderServer(ctx context.Context, release string) (bool, error) {
	servers, err := e.DB.Servers(ctx)
	return slices.ContainsFunc(servers, func(s model.Server) bool {
		return s.Up() && !e.Cluster.Is(s.ID) && wire.OlderRelease(s.Release, release)
	}), err
}

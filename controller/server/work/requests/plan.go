package requests

import (
	"cmp"
	"context"
	"fmt"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/wire"
)

// knownPlan is the run that made the plan of a request, and the release of that run.
type knownPlan struct{ run, release string }

// Only the release that made a plan can apply it. After an upgrade, a pending request gets a new plan
// and loses its approval. A pipeline that has started cannot, because its stages come from its plan.

// PlanRelease returns the release that made the plan to which a request is held. ok is false if it
// has none, or if that cannot be read.
func (rs *Service) PlanRelease(ctx context.Context, q *model.Request) (release string, ok bool) {
	if q.Options.Plan == nil {
		return "", false
	}
	known := rs.plans.Get(q)
	if known.run == q.Options.Plan.Run {
		return known.release, true
	}
	p, err := rs.StoredPlan(ctx, q)
	if err != nil {
		return "", false
	}
	rs.plans.Update(q, func(l *knownPlan) { l.run, l.release = p.Ref.Run, p.Inputs.Release })
	return p.Inputs.Release, true
}

// MustReplan reports whether a pending request must not keep a plan of a release. It asks only once
// for each release: if the server's program was replaced by an older one, every plan is that old.
func (rs *Service) MustReplan(q *model.Request, release string) bool {
	in := q.Options.Parent
	shared := in != nil && (in.Kind == model.StageWave || in.Kind == model.StageSlice)
	return !shared && wire.OlderRelease(release, rs.Version) && q.Options.ReplacedPlan != releaseName(release)
}

func releaseName(release string) string { return cmp.Or(release, "unknown") }

// MayHaveOldPlan reports, without reading a record, whether ReplaceOldPlan may have work to do.
func (rs *Service) MayHaveOldPlan(q *model.Request) bool {
	known := rs.plans.Get(q)
	return q.Options.Plan != nil && (known.run != q.Options.Plan.Run || rs.MustReplan(q, known.release))
}

// ReplaceOldPlan discards the plan of a pending request if an earlier release made it.
func (rs *Service) ReplaceOldPlan(ctx context.Context, q *model.Request) error {
	release, ok := rs.PlanRelease(ctx, q)
	if !ok || !rs.MustReplan(q, release) {
		return nil
	}
	return rs.DiscardPlan(ctx, q, release)
}

// DiscardPlan returns a pending request to its state before its plan, which release made.
func (rs *Service) DiscardPlan(ctx context.Context, q *model.Request, release string) error {
	err := rs.Commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		now, err := tx.Request(ctx, q.ID)
		if now == nil || now.Digest() != q.Digest() {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		event := queue.Bind
		if NeedsApproval(now) {
			event = queue.Replan
		}
		err = tx.ResetApprovalNotified(ctx, q.ID)
		if err != nil {
			return nil, err
		}
		return Transition(ctx, tx, q, event, func(next *model.Request) {
			next.RunSpec, next.Approver, next.ApprovedDigest, next.Listing = next.WithoutPlan(), "", "", nil
			next.Options.ReplacedPlan = releaseName(release)
			if event == queue.Replan {
				next.AwaitingSince = rs.Now()
			}
		})
	})
	if err == nil {
		rs.Access.Log(ctx, "plan replaced", q.FullName(), fmt.Sprintf("request %d: %s", q.ID, rs.PlanNotice(ctx, q)))
	}
	return err
}

// PlanNotice says how an upgrade affects the plan of an open request, or returns "".
func (rs *Service) PlanNotice(ctx context.Context, q *model.Request) string {
	if q.Delegated {
		release, ok := rs.PlanRelease(ctx, q)
		if ok && wire.OlderRelease(release, rs.Version) {
			return rs.OldPlan(release)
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

// A request that needs a plan stays pending while a check request makes it. The two name each other
// in PlanRequest and PlanFor, which are stored in one transaction. An approver needs the plan at
// once. Other requests get theirs when they could start, so that it does not go stale in the queue.

// PlanOf returns the plan that a request is held to, or has made. Without one, the error is a
// model.NotFoundError. The report is shared and must not be modified.
func (rs *Service) PlanOf(ctx context.Context, q *model.Request) (*plan.Report, error) {
	p, err := rs.StoredPlan(ctx, q)
	if err != nil {
		return nil, err
	}
	return &p.Report, nil
}

// refuseUnplanned says why a request must not start as spec, given its job as it is now.
func refuseUnplanned(q *model.Request, spec model.RunSpec, now *jobs.Job) error {
	switch o, d := spec.Options, spec.Definition; {
	case !o.RunsJob(), o.Converge != nil:
	case o.Parent == nil && o.Remediation == nil && now.Rollout != nil && d.Rollout == nil:
		return model.Errorf("The job has been given a rollout since this run was requested. Request it again.")
	case o.Plan == nil && !d.Plan && (now.Plan || now.Rollout != nil):
		return model.Errorf("The job now requires a plan, and this run has none. Request it again.")
	case q.Approver != "" && spec.NeedsPlan(): // 0.2.0 approved it, and knew no plans
		return model.Errorf("This run was approved without its plan. Request it again.")
	}
	return nil
}

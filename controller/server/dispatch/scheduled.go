package dispatch

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/store"
)

// SubmitScheduled implements scheduler.Config.Submit. The runs that `overlap: cancel` replaces are
// interrupted after the commit, so that a rejected or duplicate firing cancels nothing.
func (dq *Queue) SubmitScheduled(ctx context.Context, run model.ScheduledRun, record func(*store.Tx, int64) error) (rejected string, err error) {
	var replaced []*model.Request
	q, err := dq.Requests.NewRequest(model.RunSpec{
		Project: run.Project, Job: run.Job, Options: model.Options{Check: run.Check, Hosts: run.Hosts, Schedule: run.Schedule}, Requester: model.Trigger(model.BySchedule), Reason: run.Reason,
	}, nil)
	if err == nil {
		err = dq.Reconciler.RefuseRejected(ctx, q)
	}
	if err == nil {
		err = dq.DB.Update(ctx, func(tx *store.Tx) error {
			if err := tx.AddRequest(ctx, q); err != nil {
				return err
			}
			if err := record(tx, q.ID); err != nil {
				return err
			}
			replaced, err = resolveOverlap(ctx, tx, run, q)
			return err
		})
	}
	if text := model.Refusal(err); text != "" {
		return text, nil
	}
	if err != nil {
		return "", err
	}
	dq.Requests.Announce(ctx, q)
	for _, old := range replaced {
		if err := dq.stop(ctx, old, model.CauseSuperseded, "Canceled for the next scheduled run."); err != nil {
			dq.Log.Warn("Canceling a run for the next scheduled one failed", "run", old.Run, "error", err)
		}
	}
	return "", nil
}

// resolveOverlap compares the request of a firing with the other open requests of its job. It
// returns the runs to interrupt, or a model.UserError if the firing is skipped.
func resolveOverlap(ctx context.Context, tx *store.Tx, run model.ScheduledRun, q *model.Request) (replaced []*model.Request, err error) {
	open, err := tx.OpenRequestsOfJob(ctx, q.Project, q.Job)
	for _, old := range open {
		same := old.State.Pending() && old.Requester == q.Requester && old.Options.Check == q.Options.Check && len(old.Options.Hosts) == 0
		switch {
		case old.ID == q.ID || err != nil:
		case old.Options.Parent != nil, old.Delegated && q.Options.Check && !old.Options.Check: // the queue keeps them apart
		case old.Requester.Kind == model.ByRemediation, old.Requester.Kind == model.ByWatch, old.Requester.Kind == model.ByConverge: // it delays nothing
		case old.Options.PlanFor != 0: // the request that it plans counts
		case old.Options.Schedule != q.Options.Schedule && !run.CatchUp: // it does other work
		case same && !run.CatchUp && old.Content != q.Content && requests.NeedsApproval(old): // it can never run
			err = requests.Supersede(ctx, tx, old, q)
		case same || old.State.Pending() && run.CatchUp:
			err = model.UserError("The previous run is still queued.")
		case old.State.Pending(): // a different run
		case run.Overlap == "cancel" && (old.Options.Undo != nil || old.Delegated): // these are never cut short
		case run.Overlap == "cancel":
			replaced = append(replaced, old)
		case run.Overlap != "queue":
			err = model.UserError("The previous run is still running.")
		}
	}
	return replaced, err
}

package dispatch

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// SubmitScheduled implements scheduler.Config.Submit. The runs that `overlap: cancel` replaces are
// interrupted after the commit, so that a rejected or duplicate firing cancels nothing.
func (dq *Queue) SubmitScheduled(ctx context.Context, run model.ScheduledRun, record func(*store.Tx, int64) error) (rejected string, err error) {
	var replaced []*model.Request
	q, err := dq.Requests.NewRequest(run.Spec(), nil)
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
		if err != nil {
			break
		}
		if !queue.PrecedesSchedule(old, q) || old.Options.Schedule != q.Options.Schedule { // another schedule does other work
			continue
		}

		neverCutShort := old.Options.Undo != nil || old.Delegated
		switch {
		case old.State.Pending():
			err = resolvePending(ctx, tx, old, q)
		case run.Overlap == "cancel" && neverCutShort:
		case run.Overlap == "cancel":
			replaced = append(replaced, old)
		case run.Overlap != "queue":
			err = model.UserError("The previous run is still running.")
		}
	}
	return replaced, err
}

// resolvePending is resolveOverlap for a previous request that has not started.
func resolvePending(ctx context.Context, tx *store.Tx, old, q *model.Request) error {
	sameRun := old.Requester == q.Requester && old.Options.Check == q.Options.Check && len(old.Options.Hosts) == 0
	if !sameRun {
		return nil
	}

	// An approval is for one content, so the previous request can never run.
	if old.Content != q.Content && requests.NeedsApproval(old) {
		return requests.Supersede(ctx, tx, old, q)
	}
	return model.UserError("The previous run is still queued.")
}

package reconcile

import (
	"context"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// ConfirmRelease states, for the user of ctx, that a job's release and secrets are the intended
// ones after a restore. The server then changes the job's hosts without a person again.
func (rc *Service) ConfirmRelease(ctx context.Context, project, job, reason string) error {
	if err := rc.RequireConfirm(ctx, project, job); err != nil {
		return err
	}
	reason, err := runspec.CleanReason(reason)
	if err != nil {
		return err
	}

	history, err := rc.History.Revisions(ctx, project, job)
	if err != nil {
		return err
	}
	lost, err := rc.Requests.Rollbacks().LostCommit(ctx, project, job, history.Released)
	if err != nil {
		return err
	}
	detail := "no released revision"
	if history.Released != nil {
		detail = "revision " + history.Released.ID
	}
	if reason != "" {
		detail += ": " + reason
	}

	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		restore, err := tx.RestoreOf(ctx, project, job)
		if err != nil {
			return err
		}
		if restore.At.IsZero() {
			return model.Conflict("The database was not restored, so no release awaits confirmation.")
		}
		if restore.Confirmed { // such as by a user's run of the job
			return nil
		}
		if lost != "" {
			return model.Conflict("The commit " + model.ShortCommit(lost) + " of the release is not available, so no host can converge to it. " +
				"Run the job instead, which releases and confirms a revision.")
		}

		if err := tx.ConfirmRelease(ctx, project, job); err != nil {
			return err
		}
		return auth.Audit(ctx, tx, "release confirmed", project+"/"+job, detail)
	})
}

// RequireConfirm fails unless the user of ctx could approve a run of the job.
func (rc *Service) RequireConfirm(ctx context.Context, project, job string) error {
	if err := rc.Requests.RequireOnJob(ctx, model.RightApprove, project, job); err != nil {
		return err
	}

	q := &model.Request{RunSpec: model.RunSpec{Project: project, Job: job}}
	if text := queue.RefuseApprover(q, auth.From(ctx), rc.Requests.Conditions(q)); text != "" {
		return model.ForbiddenError(text)
	}
	return nil
}

// restoreOf returns the latest restore as it affects a job. A release that a user has requested
// since confirms it.
func (rc *Service) restoreOf(ctx context.Context, project, job string, history revision.History) (model.Restore, error) {
	restore, err := rc.DB.RestoreOf(ctx, project, job)
	releasedSince := !history.ReleasedAt.Before(restore.At) && !history.ReleaseUnfinished
	if err != nil || !restore.AwaitsConfirmation() || !releasedSince {
		return restore, err
	}

	q, err := rc.DB.Request(ctx, history.Releases[0].Request)
	if q == nil || q.Requester.Kind != model.ByUser || q.Requested.Before(restore.At) {
		return restore, err
	}

	defer rc.Changed()
	restore.Confirmed = true
	return restore, rc.DB.Update(ctx, func(tx *store.Tx) error { return tx.ConfirmRelease(ctx, project, job) })
}

package reconcile

import (
	"context"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// ResumeConvergence ends the stop of a job and retries its failed hosts, for the user of ctx.
func (rc *Service) ResumeConvergence(ctx context.Context, project, job, reason string) error {
	if err := rc.Requests.RequireOnJob(ctx, model.RightRun, project, job); err != nil {
		return err
	}
	reason, err := runspec.CleanReason(reason)
	if err != nil {
		return err
	}

	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		rows, err := tx.Convergences(ctx, project, job, "")
		if err != nil {
			return err
		}

		resumed := false
		for _, c := range rows {
			switch {
			case c.State == model.ConvergenceStopped:
				c.State = ""
				resumed = true
			case c.State == model.ConvergenceFailed:
				c.State = model.ConvergencePending
				c.Why = ""
				c.Failures = 0
				c.RetryAt = time.Time{}
				resumed = true
			case !c.Counted:
				continue
			}

			c.Counted = false
			if err := tx.SaveConvergence(ctx, c); err != nil {
				return err
			}
		}

		if !resumed {
			return model.Conflict("Convergence has not stopped, and has failed on no host.")
		}
		return auth.Audit(ctx, tx, "convergence resumed", project+"/"+job, reason)
	})
}

package requests

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// restoreWait keeps schedules, pushes and alerts from changing hosts until the job's release is
// confirmed after a restore: they would write secrets that may be older than those on the hosts.
func restoreWait(ctx context.Context, r store.Reader, q *model.Request) (string, error) {
	by := q.Requester.Kind
	automatic := by == model.BySchedule || by == model.ByPush || by == model.ByAlert
	if !automatic || q.Options.Check {
		return "", nil
	}

	restore, err := r.RestoreOf(ctx, q.Project, q.Job)
	if !restore.AwaitsConfirmation() {
		return "", err
	}
	return "The database was restored, and the job's release has not been confirmed since. Confirm it on the job's page.", nil
}

// refuseDefaultRollback returns a refusal until the job's release is confirmed after a restore. If
// the hosts have a later release, the default would reject the one that the user wants back.
func refuseDefaultRollback(ctx context.Context, r store.Reader, project, job string) error {
	restore, err := r.RestoreOf(ctx, project, job)
	if !restore.AwaitsConfirmation() {
		return err
	}
	return model.Conflict("The database was restored, so the hosts may have a later release than the server knows. " +
		"Name the revision to roll back to (volant rollback --to), or confirm the job's release first.")
}

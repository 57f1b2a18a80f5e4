package requests

import (
	"context"

	"volant/controller/server/model"
)

// restoreWait keeps schedules, pushes and alerts from changing hosts until the job's release is
// confirmed after a restore: they would write secrets that may be older than those on the hosts.
func (rs *Service) restoreWait(ctx context.Context, q *model.Request) (string, error) {
	by := q.Requester.Kind
	automatic := by == model.BySchedule || by == model.ByPush || by == model.ByAlert
	if !automatic || q.Options.Check {
		return "", nil
	}

	restore, err := rs.DB.RestoreOf(ctx, q.Project, q.Job)
	if !restore.AwaitsConfirmation() {
		return "", err
	}
	return "The database was restored, and the job's release has not been confirmed since. Confirm it on the job's page.", nil
}

package requests

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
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

// maxRestoredGroupsWait bounds restoredGroupsWait, because the listing may never succeed.
const maxRestoredGroupsWait = 2 * time.Minute

// restoredGroupsWait keeps a run from starting with the visible hosts of the backup.
func restoredGroupsWait(ctx context.Context, r store.Reader, q *model.Request, now time.Time) (string, error) {
	if !q.FollowsInventory() || !q.Options.RunsJob() || now.Sub(q.Requested) >= maxRestoredGroupsWait {
		return "", nil
	}
	restored, err := r.LatestRestore(ctx)
	if restored.IsZero() {
		return "", err
	}
	visible, err := r.VisibleHosts(ctx, q.Project, q.Job)
	isListed := visible != nil && visible.Sources != ""
	if !isListed || visible.Restored.Equal(restored) {
		return "", err
	}
	return "The database was restored, and the job's hosts are being listed again.", nil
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

// RefuseSecretsOfBackup returns a refusal if a run with kept secrets could take back a rotation
// that a restore has lost. Convergence waits instead, and so uses up no attempt.
func (rb Rollbacks) RefuseSecretsOfBackup(ctx context.Context, s model.RunSpec) error {
	if s.Options.Converge != nil {
		return nil
	}

	rows, err := rb.DB.Convergences(ctx, s.Project, s.Job, "")
	isUnverified := func(c model.Convergence) bool { return c.Cause == model.ReasonRestored }
	if !slices.ContainsFunc(rows, isUnverified) {
		return err
	}
	names := rb.unfollowedSecrets(ctx, s)
	if len(names) == 0 {
		return nil
	}
	return model.Errorf("After the restore, hosts may have either value of the secret %s, and this run would apply the earlier one. "+
		"First run one of the jobs that share it, which applies the present value.", names[0])
}

// replaceLostRelease makes a rollback after an unconfirmed restore also reject the project's
// present revision, which may have been released since the backup. The rollback confirms the job,
// so a waiting push or a schedule would apply that again. target is the release that it restores.
func (rb Rollbacks) replaceLostRelease(ctx context.Context, r *model.Rollback, target *model.Request, history revision.History) error {
	restore, err := rb.DB.RestoreOf(ctx, target.Project, target.Job)
	if !restore.AwaitsConfirmation() {
		return err
	}

	present, err := rb.presentSpec(target)
	if err != nil {
		return err
	}
	isKnown := slices.ContainsFunc(history.All(), func(known *revision.Revision) bool { return known.Content == present.Content })
	if !isKnown {
		r.Replaces = slices.Insert(r.Replaces, 0, model.ReplacedRevision{ID: revision.ID(present), Content: present.Content})
	}
	return nil
}

// presentSpec returns what the job of a release would apply now, with the same prompt values.
func (rb Rollbacks) presentSpec(release *model.Request) (s model.RunSpec, _ error) {
	p, j, err := rb.CurrentJob(release)
	if err != nil {
		return s, err
	}
	content, _, err := rb.Projects.Content(p)
	if err != nil {
		return s, err
	}

	s = model.RunSpec{Project: release.Project, Job: release.Job, Requester: release.Requester}
	s.Options.Answers = release.Options.Answers
	s, err = rb.BuildSpec(s, p, j, content)
	if model.Refusal(err) != "" { // the prompts have changed, so only the files can be compared
		s = release.RunSpec
		s.Content = content
		return s, nil
	}
	return s, err
}

const restoredRollbackWarning = "The database was restored, so the server cannot tell which revision the hosts have. " +
	"The rollback rejects those that they may have, and cannot list the leftovers of runs since the backup."

// absentHostWarnings names the enrolled hosts that a job that follows its inventory sees in groups,
// although they have not connected since a restore. Only a user knows whether they have left.
func (rb Rollbacks) absentHostWarnings(ctx context.Context, s model.RunSpec) ([]string, error) {
	followsEnrolled := s.FollowsInventory() && slices.Contains(s.Definition.Inventories, jobs.Enrolled)
	if s.Options.Check || !followsEnrolled || rb.Connected == nil {
		return nil, nil
	}
	restore, err := rb.DB.RestoreOf(ctx, s.Project, s.Job)
	if restore.At.IsZero() {
		return nil, err
	}
	visible, err := rb.DB.VisibleHosts(ctx, s.Project, s.Job)
	if visible == nil {
		return nil, err
	}

	unseen, err := rb.DB.EnrolledHostsUnseenSince(ctx, restore.At) // only the job's own are named
	connected := rb.Connected()
	absent := slices.DeleteFunc(unseen, func(host string) bool {
		_, isVisible := slices.BinarySearch(visible.Ready, host)
		return !isVisible || !connected[host].IsZero()
	})
	if len(absent) == 0 {
		return nil, err
	}
	return []string{"This run sees hosts in its groups that have not connected since the restore: " + model.HostList(absent) +
		". Remove those that left after the backup."}, err
}

package reconcile

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
	"volant/internal/panics"
)

// examined is the commit that a project had when a check was last compared with it.
type examined struct{ project, commit string }

// dropWithdrawn ends the pending changes that a check has found for a commit, once the project is
// back at the commit that the hosts have, as after a force push.
func (rc *Service) dropWithdrawn(ctx context.Context) error {
	checks, failures := rc.DB.DifferingChecks(ctx)
	done := map[int64]examined{}
	for _, id := range checks {
		if last, ok := rc.examined[id]; ok && last.commit == rc.Projects.Commit(last.project) {
			done[id] = last
			continue
		}

		failures = errors.Join(failures, panics.Catch(func() error {
			check, err := rc.DB.Request(ctx, id)
			if check == nil || check.State.Open() {
				return err
			}
			commit := rc.Projects.Commit(check.Project)
			if behind, err := rc.Projects.Behind(ctx, check.Project); behind || err != nil {
				return err
			}
			if err := rc.dropIfWithdrawn(ctx, check, commit); err != nil {
				return err
			}
			done[id] = examined{check.Project, commit}
			return nil
		}))
	}
	rc.examined = done
	return failures
}

// dropIfWithdrawn makes the status Unknown on the hosts that have the project's present commit,
// and pending changes from a check of another one. If the server checks the job by itself, it
// checks them again.
func (rc *Service) dropIfWithdrawn(ctx context.Context, check *model.Request, commit string) error {
	ofOtherCommit := commit != "" && check.Content.Commit != "" && check.Content.Commit != commit
	o := check.Options
	choseCommit := o.Ref != "" || o.Repeats() || o.Rollback != nil
	if !ofOtherCommit || choseCommit {
		return nil
	}

	hosts, hostsErr := rc.History.PendingHosts(ctx, check.Run)
	history, err := rc.History.Revisions(ctx, check.Project, check.Job)
	if err = cmp.Or(err, hostsErr); err != nil {
		return err
	}
	hosts = slices.DeleteFunc(hosts, func(host string) bool {
		applied := history.ByID(history.Hosts[host].Revision)
		return applied == nil || applied.Content.Commit != commit
	})
	if len(hosts) == 0 {
		return nil
	}

	defer rc.Changed()
	recheck := rc.recheckOf(check, hosts)
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		dropped, err := runindex.DropPending(ctx, tx, check.Run, hosts, rc.Now())
		if err != nil || !dropped || recheck == nil { // another server may have been first
			return err
		}
		return tx.AddRequest(ctx, recheck)
	})
}

// recheckOf returns the request for a new check on some hosts, or nil if the job gets none.
func (rc *Service) recheckOf(check *model.Request, hosts []string) *model.Request {
	_, j, err := rc.CurrentJob(check)
	if err != nil || (!j.Converge.On && !j.DetectsDrift()) {
		return nil
	}

	q, err := rc.Requests.NewRequest(model.RunSpec{
		Project: check.Project, Job: check.Job, Requester: model.Trigger(model.ByWatch),
		Options: model.Options{Check: true, Hosts: hosts},
		Reason:  "The commit with the pending changes is no longer on the project's branch.",
	}, nil)
	if err != nil { // a prompt may need a value; the hosts stay Unknown until the next run
		rc.Log.Warn("Requesting a check after a withdrawn commit failed", "project", check.Project, "job", check.Job, "error", err)
		return nil
	}
	return q
}

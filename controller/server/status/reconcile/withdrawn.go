package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
)

// examined is the commit that a project had when a check was last compared with it.
type examined struct {
	project, commit string
	planFor         int64 // the request that it has planned, if that was still open
}

// outdatedChecks ends the pending changes from checks that no longer apply.
type outdatedChecks struct{ *Service }

// dropWithdrawn ends the pending changes that a check has found for a commit, once the project is
// back at the commit that the hosts have, as after a force push, or the change was reverted or
// rejected. The arguments are from examineChecks.
func (rc *Service) dropWithdrawn(ctx context.Context, checks []int64, decided map[string]bool) (failures error) {
	if len(checks) == 0 {
		rc.examined = nil
		return nil
	}
	requests, err := rc.DB.OpenRequests(ctx)
	if err != nil {
		return err
	}
	open := map[int64]bool{}
	for _, q := range requests {
		open[q.ID] = true
	}

	outdated := outdatedChecks{rc}
	done := map[int64]examined{}
	for _, id := range checks {
		last, known := rc.examined[id]
		plannedRunEnded := last.planFor != 0 && !open[last.planFor]
		if known && last.commit == rc.Projects.Commit(last.project) && !plannedRunEnded {
			done[id] = last
			continue
		}

		failures = errors.Join(failures, attempt(fmt.Sprint("examining the pending changes of request ", id), func() error {
			check, err := rc.DB.Request(ctx, id)
			if check == nil || check.State.Open() || !decided[check.Project] {
				return err
			}
			commit := rc.Projects.Commit(check.Project)
			if behind, err := rc.Projects.Behind(ctx, check.Project); behind || err != nil {
				return err
			}
			result := examined{project: check.Project, commit: commit}
			var reverted []string
			if open[check.Options.PlanFor] {
				result.planFor = check.Options.PlanFor
			} else if reverted, err = outdated.revertEnded(ctx, check, commit); err != nil {
				return err
			}
			if err := outdated.dropIfWithdrawn(ctx, check, commit); err != nil {
				return err
			}
			if err := outdated.drop(ctx, check, reverted); err != nil {
				return err
			}
			done[id] = result
			return nil
		}))
	}
	rc.examined = done
	return failures
}

// revertEnded ends the pending changes from the plan of a request that has ended, if they were
// rejected or reverted. It returns the revertedHosts, also for a check that is no plan.
func (rc outdatedChecks) revertEnded(ctx context.Context, check *model.Request, commit string) ([]string, error) {
	if err := rc.revertIfRejected(ctx, check); err != nil {
		return nil, err
	}
	hosts, err := rc.revertedHosts(ctx, check, commit)
	if len(hosts) == 0 || check.Options.PlanFor == 0 || err != nil {
		return hosts, err
	}

	defer rc.Changed()
	return hosts, rc.DB.Update(ctx, func(tx *store.Tx) error { return runindex.RevertPlan(ctx, tx, check.Run, hosts, rc.Now()) })
}

// revertedHosts returns the hosts with pending changes from a check that the project no longer
// has, because the job is again as in their revision.
func (rc outdatedChecks) revertedHosts(ctx context.Context, check *model.Request, commit string) (reverted []string, _ error) {
	if !hadEarlierCommit(check, commit) {
		return nil, nil
	}
	hosts, hostsErr := rc.History.PendingHosts(ctx, check.Run)
	history, historyErr := rc.History.Revisions(ctx, check.Project, check.Job)
	present, _, err := rc.Projects.Content(rc.Projects.Get(check.Project))
	if err := errors.Join(hostsErr, historyErr, err); err != nil || len(hosts) == 0 {
		return nil, err
	}
	isPresent := func(content model.Content) (bool, error) {
		return rc.Requests.Rollbacks().Equivalent(ctx, check.Project, check.Job, check.Run, content, present)
	}
	if stillApplies, err := isPresent(check.Content); stillApplies || err != nil {
		return nil, err
	}

	pending := map[string]bool{}
	for _, host := range hosts {
		applied := history.Hosts[host]
		pending[host] = !applied.Incomplete && applied.PartOf == ""
	}
	for _, r := range history.Revisions {
		hosts := slices.DeleteFunc(slices.Clone(r.Hosts), func(host string) bool { return !pending[host] })
		if len(hosts) == 0 || r.Status == revision.Rejected {
			continue
		}
		same, err := isPresent(r.Content)
		if err != nil {
			return nil, err
		}
		if same {
			reverted = append(reverted, hosts...)
		}
	}
	return reverted, nil
}

// drop makes the status Unknown on those of some hosts that a check has left pending.
func (rc outdatedChecks) drop(ctx context.Context, check *model.Request, hosts []string) error {
	if len(hosts) == 0 {
		return nil
	}

	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		_, err := runindex.DropPending(ctx, tx, check.Run, hosts, rc.Now())
		return err
	})
}

// hadEarlierCommit reports whether a check had the latest commit, and that is another now.
func hadEarlierCommit(check *model.Request, commit string) bool {
	ofOtherCommit := commit != "" && check.Content.Commit != "" && check.Content.Commit != commit
	o := check.Options
	choseCommit := o.Ref != "" || o.Repeats() || o.Rollback != nil
	return ofOtherCommit && !choseCommit
}

// revertIfRejected ends the pending changes from the plan of a rollout that was rejected, on the
// hosts that still have the release. The rollout must have ended, since a gate may pass after all.
func (rc outdatedChecks) revertIfRejected(ctx context.Context, check *model.Request) error {
	if check.Options.PlanFor == 0 {
		return nil
	}
	if check.Options.Rollback != nil {
		return rc.revertIfNotStarted(ctx, check)
	}
	history, err := rc.History.Revisions(ctx, check.Project, check.Job)
	planned := history.ByID(revision.ID(check.RunSpec))
	if planned == nil || planned.Status != revision.Rejected {
		return err
	}

	hosts, err := rc.History.PendingHosts(ctx, check.Run)
	hosts = slices.DeleteFunc(hosts, func(host string) bool { return !hasRelease(history, host) })
	if len(hosts) == 0 || err != nil {
		return err
	}

	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error { return runindex.RevertPlan(ctx, tx, check.Run, hosts, rc.Now()) })
}

// revertIfNotStarted ends the pending changes from the plan of a rollback that has ended without
// starting. Hosts that were not In sync before it become Unknown.
func (rc outdatedChecks) revertIfNotStarted(ctx context.Context, plan *model.Request) error {
	rollback, err := rc.DB.Request(ctx, plan.Options.PlanFor)
	if rollback == nil || !rollback.Started.IsZero() {
		return err
	}
	hosts, hostsErr := rc.History.PendingHosts(ctx, plan.Run)
	history, err := rc.History.Revisions(ctx, plan.Project, plan.Job)
	if err = cmp.Or(err, hostsErr); err != nil || len(hosts) == 0 {
		return err
	}
	if history.Released != nil && history.Released.ID == revision.ID(plan.RunSpec) {
		return nil // the hosts do differ from the release
	}

	defer rc.Changed()
	released := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !hasRelease(history, host) })
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		if err := runindex.RevertPlan(ctx, tx, plan.Run, released, rc.Now()); err != nil {
			return err
		}
		_, err := runindex.DropPending(ctx, tx, plan.Run, hosts, rc.Now())
		return err
	})
}

// hasRelease reports whether a host has all of the released revision.
func hasRelease(history revision.History, host string) bool {
	return history.Released != nil && history.Hosts[host].Revision == history.Released.ID && !history.Lacks(host)
}

// mayShowRejected reports whether the differences that a check has found may be those of a rejected
// revision. Any commit since the latest rejection may still have its change, but that is only worth
// assuming if a new check follows.
func mayShowRejected(history revision.History, check *model.Request, rechecks bool) bool {
	id := revision.ID(check.RunSpec)
	return slices.ContainsFunc(history.Revisions, func(r *revision.Revision) bool {
		noReleaseSince := history.Released != nil && r.Request >= history.Released.Request
		return r.Status == revision.Rejected && (r.ID == id || (noReleaseSince && rechecks))
	})
}

// dropIfWithdrawn makes the status Unknown on hosts with pending changes from a check of another
// commit than the project's present one. They must have the present commit, or the release if the
// check may show a rejected change.
func (rc outdatedChecks) dropIfWithdrawn(ctx context.Context, check *model.Request, commit string) error {
	if !hadEarlierCommit(check, commit) {
		return nil
	}

	hosts, hostsErr := rc.History.PendingHosts(ctx, check.Run)
	history, err := rc.History.Revisions(ctx, check.Project, check.Job)
	if err = cmp.Or(err, hostsErr); err != nil {
		return err
	}
	rejected := mayShowRejected(history, check, rc.checksByItself(check))
	hosts = slices.DeleteFunc(hosts, func(host string) bool {
		applied := history.ByID(history.Hosts[host].Revision)
		hasCommit := applied != nil && applied.Content.Commit == commit
		outdated := hasCommit || (rejected && hasRelease(history, host))
		return !outdated
	})
	return rc.drop(ctx, check, hosts)
}

// checksByItself reports whether the server checks the hosts of a request's job that are in doubt.
func (rc outdatedChecks) checksByItself(q *model.Request) bool {
	_, j, err := rc.CurrentJob(q)
	return err == nil && (j.Converge.On || j.Watch.On)
}

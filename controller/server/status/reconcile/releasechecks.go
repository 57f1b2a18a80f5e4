package reconcile

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/requests"
)

// A check of a newer commit says little about whether a host holds the release. A check of the
// release decides that, if it has found pending changes, follows a restore, or is of a host that
// waits for the release.

// releaseCheckKey has all that the result of checksRelease depends on.
type releaseCheckKey struct {
	run, release string
	anyInventory bool
}

// readReleaseChecks sets evidence.checkedRelease and evidence.provenHosts.
func (e *evidence) readReleaseChecks(ctx context.Context, rb requests.Rollbacks) error {
	if !e.job.Converge.On {
		return nil
	}

	byRun := map[releaseCheckKey]bool{}
	e.checkedRelease, e.provenHosts = map[string]bool{}, map[string]bool{}
	for host, r := range e.results {
		matters := r.Found() == model.HostPending || e.rows[host].Cause == model.ReasonRestored
		matters = matters && hasRelease(e.history, host)
		mayProve := e.history.Released != nil && e.waitsAfterCleanCheck(host)
		if !matters && !mayProve {
			continue
		}

		key := releaseCheckKey{r.Run, e.history.Released.ID, r.Found() == model.HostInSync && !e.readsGroups(host)}
		isOfRelease, err := recall(byRun, e.memory.releaseChecks, key, func() (bool, error) { return e.checksRelease(ctx, rb, key) })
		if err != nil {
			return err
		}
		e.checkedRelease[host] = isOfRelease && matters
		e.provenHosts[host] = isOfRelease && mayProve
	}
	e.memory.releaseChecks = byRun
	return nil
}

// waitsAfterCleanCheck reports whether a host waits for the release, and its last run is a check
// that has evaluated every task without a difference. A restore may have lost the host's run.
func (e *evidence) waitsAfterCleanCheck(host string) bool {
	row, last := e.rows[host], e.results[host].Facts.Last
	isClean := last.Kind == status.CheckVisit && last.Found == model.HostInSync && !last.Partial && !last.Skipped
	ofEarlierMachine := (row.Enrolled || row.Replaced) && last.At.Before(row.Arrived)
	return row.Waits() && isClean && !ofEarlierMachine
}

// readsGroups reports whether the tasks of a host have read the members of a group. A clean check
// with another inventory file then shows that the host lacks the release, as on a load balancer.
func (e *evidence) readsGroups(host string) bool {
	return slices.ContainsFunc([]string{e.results[host].Run, e.history.Hosts[host].Run}, func(run string) bool {
		s := e.snapshotOf(run)
		return s != nil && len(s.GroupsOf(host)) > 0
	})
}

// checksRelease reports whether a run is a check of the release, or of an equivalent revision.
func (e *evidence) checksRelease(ctx context.Context, rb requests.Rollbacks, key releaseCheckKey) (bool, error) {
	q, err := rb.DB.RequestOfRun(ctx, key.run)
	if q == nil || !q.Options.Check || q.Options.Undo != nil {
		return false, err
	}

	equivalent := rb.Equivalent
	if key.anyInventory {
		equivalent = rb.SamePlays
	}
	differs, err := e.differsFromRelease(ctx, rb, equivalent, revision.Applied{Revision: revision.ID(q.RunSpec), Run: key.run}, q.Content)
	return !differs, err
}

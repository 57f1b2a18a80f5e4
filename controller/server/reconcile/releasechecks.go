package reconcile

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
)

// A check of a newer commit says little about whether a host holds the release. A check of the
// release decides that, if it has found pending changes or follows a restore.

// releaseCheckKey has all that the result of checksRelease depends on.
type releaseCheckKey struct{ run, release string }

// readReleaseChecks sets evidence.checkedRelease.
func (e *evidence) readReleaseChecks(ctx context.Context, rb requests.Rollbacks) (err error) {
	if !e.job.Converge.On {
		return nil
	}

	byRun := map[releaseCheckKey]bool{}
	e.checkedRelease = map[string]bool{}
	for host, r := range e.results {
		matters := r.Found() == model.HostPending || e.rows[host].Cause == model.ReasonRestored
		if !matters || !hasRelease(e.history, host) {
			continue
		}

		key := releaseCheckKey{r.Run, e.history.Released.ID}
		isOfRelease, known := byRun[key]
		if !known {
			isOfRelease, known = e.memory.releaseChecks[key]
		}
		if !known {
			if isOfRelease, err = e.checksRelease(ctx, rb, r.Run); err != nil {
				return err
			}
		}
		byRun[key] = isOfRelease
		e.checkedRelease[host] = isOfRelease
	}
	e.memory.releaseChecks = byRun
	return nil
}

// checksRelease reports whether a run is a check of the release, or of an equivalent revision.
func (e *evidence) checksRelease(ctx context.Context, rb requests.Rollbacks, run string) (bool, error) {
	q, err := rb.DB.RequestOfRun(ctx, run)
	if q == nil || !q.Options.Check || q.Options.Undo != nil {
		return false, err
	}

	differs, err := e.differsFromRelease(ctx, rb, revision.Applied{Revision: revision.ID(q.RunSpec), Run: run}, q.Content)
	return !differs, err
}

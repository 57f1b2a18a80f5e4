package reconcile

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
)

// Pending changes usually come from a newer commit, and then the host still holds the release. They
// contradict the state converged if a check of the release has found them.

// differingKey has all that the result of checksRelease depends on.
type differingKey struct{ run, release string }

// readDiffering sets evidence.differing.
func (e *evidence) readDiffering(ctx context.Context, rb requests.Rollbacks) (err error) {
	if !e.job.Converge.On {
		return nil
	}

	byRun := map[differingKey]bool{}
	e.differing = map[string]bool{}
	for host, r := range e.results {
		if r.Found() != model.HostPending || !hasRelease(e.history, host) {
			continue
		}

		key := differingKey{r.Run, e.history.Released.ID}
		differs, known := byRun[key]
		if !known {
			differs, known = e.memory.differing[key]
		}
		if !known {
			if differs, err = e.checksRelease(ctx, rb, r.Run); err != nil {
				return err
			}
		}
		byRun[key] = differs
		e.differing[host] = differs
	}
	e.memory.differing = byRun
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

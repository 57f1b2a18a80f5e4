package reconcile

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
)

// Pending changes usually come from a newer commit, and then the host still holds the release. They
// contradict the state converged if a check of the release has found them, or if an undo has put
// back something that differs from the release, such as a manual edit.

const causeDiffers = "The host differs from the released revision"

// differingKey has all that differingHosts depend on.
type differingKey struct{ run, release string }

// differingHosts are the hosts that differ from a release if a run has left them pending.
type differingHosts struct {
	all  bool
	some map[int64]bool // by id
}

// readDiffering sets evidence.differing.
func (e *evidence) readDiffering(ctx context.Context, rb requests.Rollbacks) error {
	if !e.job.Converge.On {
		return nil
	}

	byRun := map[differingKey]differingHosts{}
	e.differing = map[string]bool{}
	for host, r := range e.results {
		if r.Found() != model.HostPending || !hasRelease(e.history, host) {
			continue
		}

		key := differingKey{r.Run, e.history.Released.ID}
		hosts, known := byRun[key]
		if !known {
			hosts, known = e.memory.differing[key]
		}
		if !known {
			var err error
			if hosts, err = e.differingAfter(ctx, rb, r.Run); err != nil {
				return err
			}
		}
		byRun[key] = hosts
		e.differing[host] = hosts.all || hosts.some[r.Host]
	}
	e.memory.differing = byRun
	return nil
}

// differingAfter returns the differingHosts of a check or an undo.
func (e *evidence) differingAfter(ctx context.Context, rb requests.Rollbacks, run string) (hosts differingHosts, _ error) {
	q, err := rb.DB.RequestOfRun(ctx, run)
	if q == nil {
		return hosts, err
	}
	if q.Options.Undo != nil {
		hosts.some, err = runindex.DriftedBefore(ctx, rb.DB.Reader, q.Options.Undo.Run)
		return hosts, err
	}
	if !q.Options.Check {
		return hosts, nil
	}

	differs, err := e.differsFromRelease(ctx, rb, revision.Applied{Revision: revision.ID(q.RunSpec), Run: run}, q.Content)
	hosts.all = !differs
	return hosts, err
}

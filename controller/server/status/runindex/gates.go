package runindex

import (
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// This file stores the events that follow from the revision of a host: a failed gate and a
// rejection.

// noteRevisions notes the hosts of a run that a gate holds, or that are on a rejected revision.
func (x *indexer) noteRevisions(ctx context.Context) error {
	project, job := x.serverJob()
	if x.visits == nil || job == "" {
		return nil
	}
	holds, holdsErr := x.tx.Holds(ctx, project, job)
	history, err := x.revisionsAfterRun(ctx)
	if err := errors.Join(holdsErr, err); err != nil {
		return err
	}
	held := model.HoldsByHost(slices.DeleteFunc(holds, func(h model.Hold) bool { return !h.ByGate() || x.run.ID < h.Run }))

	for host, v := range x.visits {
		if rollout := history.FailedGate(host, held[host], v.Found, x.before[x.hosts[host]].Status); rollout != 0 {
			x.addEvent(host, model.Event{Kind: model.ReasonGateFailed, Request: rollout})
		}
		if history.RunsRejected(host) {
			x.addEvent(host, model.Event{Kind: model.ReasonRejected})
		}
	}
	return nil
}

// revisionsAfterRun returns the revisions that the hosts of a run have after it. The result is
// empty if the run may release its revision, because that is decided when its request is closed.
func (x *indexer) revisionsAfterRun(ctx context.Context) (revision.History, error) {
	q := x.request
	neverReleases := q != nil && q.Options.Parent == nil && (q.Options.Partial() || q.Options.Repeats())
	if !x.run.Check && !neverReleases {
		return revision.History{}, nil
	}

	history, err := x.history(ctx)
	if err != nil || x.run.Check {
		return history, err
	}
	applied := revision.Applied{Revision: revision.ID(q.RunSpec), Request: q.ID} // the request may not name its run yet
	for _, r := range x.recaps {
		if r.State() != record.StateUnreachable {
			history.Hosts[r.Host] = applied
		}
	}
	return history, nil
}

// history returns the revisions of the run's job, which must be one of the server.
func (x *indexer) history(ctx context.Context) (revision.History, error) {
	if x.revisionHistory == nil {
		project, job := x.serverJob()
		history, _, err := x.revisions.read(ctx, x.tx.Reader, project, job, x.revisionScope())
		if err != nil {
			return history, err
		}
		x.revisionHistory = &history
	}
	return *x.revisionHistory, nil
}

// FailGate notes a failed gate on the hosts of its new hold.
func FailGate(ctx context.Context, tx *store.Tx, h model.Hold, now time.Time) error {
	job, err := tx.LockJob(ctx, h.FullName())
	if err != nil {
		return err
	}
	return tx.ChangeFactsOf(ctx, job, h.Hosts, now, func(_ string, f *status.Facts) {
		setAfterLast(f, model.Event{Kind: model.ReasonGateFailed, Request: h.Request})
	})
}

// PassGate reverses FailGate, because the gate has passed or was skipped. It does not go by the
// hold, since a host that a user has released from it would stay Failed.
func PassGate(ctx context.Context, tx *store.Tx, p *model.Pipeline, now time.Time) error {
	ctx = model.Unrestricted(ctx) // all that is read belongs to the job
	job, jobErr := tx.LockJob(ctx, p.Project+"/"+p.Job)
	results, err := tx.HostResults(ctx, job)
	if err := errors.Join(jobErr, err); err != nil {
		return err
	}

	change := func(_ string, f *status.Facts) {
		if e, has := f.Event(model.ReasonGateFailed); has && e.Request == p.ID {
			f.End(model.ReasonGateFailed, model.ReasonRejected)
		}
	}
	return tx.ChangeFactsOf(ctx, job, hostsChangedBy(results, change), now, change)
}

// SyncRevisions stores what the revisions of a job say about its hosts. basis is as in SetEvents.
func (h *History) SyncRevisions(ctx context.Context, job int64, history revision.History, basis map[string]store.HostResult, now time.Time) error {
	return h.changeFacts(ctx, job, basis, now, syncRevision(history))
}

func syncRevision(history revision.History) func(string, *status.Facts) {
	return func(host string, f *status.Facts) {
		applied := history.Hosts[host]
		if f.Applied.Equal(f.Last.At) && f.Last.Kind == status.ApplyVisit && applied.Run < f.Last.Run {
			return // the history is older than the run
		}

		if history.RunsRejected(host) {
			if !f.Has(model.ReasonRejected) {
				setAfterLast(f, model.Event{Kind: model.ReasonRejected})
			}
			return
		}
		f.End(model.ReasonRejected)

		// A plan without changes for a host gives it the revision, as a run would.
		if f.Last.Kind == status.CheckVisit && applied.Run == f.Last.Run && !applied.Incomplete {
			f.End(model.ReasonUnevaluated, model.ReasonUnapplied, model.ReasonGateFailed)
		}
	}
}

// MarkRejected is SyncRevisions in the transaction that rejects a revision.
func MarkRejected(ctx context.Context, tx *store.Tx, project, job string, now time.Time) error {
	ctx = model.Unrestricted(ctx) // all that is read belongs to the job
	id, idErr := tx.LockJob(ctx, project+"/"+job)
	results, resultsErr := tx.HostResults(ctx, id)
	history, _, err := new(revisionCache).read(ctx, tx.Reader, project, job, revisionScope{})
	if err := errors.Join(idErr, resultsErr, err); err != nil {
		return err
	}

	change := syncRevision(history)
	return tx.ChangeFactsOf(ctx, id, hostsChangedBy(results, change), now, change)
}

package runindex

import (
	"context"
	"errors"
	"maps"
	"time"

	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// Package reconcile takes some seconds to find a cause. These are set in the transaction that makes
// them true, so that no host counts as in sync or converged meanwhile.

// MarkUndoing gives CauseUndoing to those hosts of a starting undo that are in sync in PROJECT/JOB.
// Its results are indexed only when it has ended on all of them.
func MarkUndoing(ctx context.Context, tx *store.Tx, job string, hosts []string, now time.Time) error {
	ctx = model.Unrestricted(ctx) // all that is read belongs to the job
	id, err := tx.JobID(ctx, job)
	if err != nil {
		return err
	}
	return markInSync(ctx, tx, id, hosts, CauseUndoing, now)
}

// markInSync gives a cause and the status Unknown to those of some hosts that are in sync in a job.
func markInSync(ctx context.Context, tx *store.Tx, job int64, hosts []string, cause string, now time.Time) error {
	results, err := tx.HostResults(ctx, job)
	if err != nil {
		return err
	}

	inSync := map[string]store.HostResult{}
	causes := map[string]Cause{}
	for _, host := range hosts {
		if r := results[host]; r.Status == model.HostInSync {
			inSync[host] = r
			causes[host] = Cause{Text: cause, Status: model.HostUnknown}
		}
	}
	return saveCauses(ctx, tx, job, inSync, causes, now)
}

// MarkConfigured gives CauseConfigured to enrolled hosts whose groups or variables change, in the
// jobs with volant.enrolled in which they are in sync.
func MarkConfigured(ctx context.Context, tx *store.Tx, hosts []string, now time.Time) error {
	if len(hosts) == 0 {
		return nil
	}
	ctx = model.Unrestricted(ctx) // nothing that is read is returned
	jobs, err := tx.ServerJobsWithInventory(ctx, datadir.Enrolled)
	if err != nil {
		return err
	}

	for job := range jobs {
		if err := markInSync(ctx, tx, job, hosts, CauseConfigured, now); err != nil {
			return err
		}
	}
	return nil
}

// keepUnknown keeps the causes that have arisen after a run, if that is indexed again.
func (x *indexer) keepUnknown(ctx context.Context) error {
	var cleared []string
	for host, r := range x.results {
		before := x.before[r.Host]
		if r.Status == model.HostInSync && before.Status == model.HostUnknown && before.Run == x.run.ID {
			cleared = append(cleared, host)
		}
	}
	if len(cleared) == 0 {
		return nil
	}

	before, err := x.tx.HostResults(ctx, x.run.JobID)
	for _, host := range cleared {
		was := before[host]
		unverified, _ := SplitUnverified(was.Cause)
		if was.Cause == CauseUndoing || was.Cause == CauseConfigured || unverified != "" {
			cause := Cause{Text: was.Cause, Status: model.HostUnknown}
			x.results[host].Status = cause.Status
			x.causes[cause] = append(x.causes[cause], was.Host)
		}
	}
	return err
}

// MarkRejected gives CauseRejected to the hosts of a job that are on a rejected revision, and are
// in sync or have pending changes without a cause.
func MarkRejected(ctx context.Context, tx *store.Tx, project, job string, now time.Time) error {
	ctx = model.Unrestricted(ctx) // all that is read belongs to the job
	id, idErr := tx.JobID(ctx, project+"/"+job)
	results, resultsErr := tx.HostResults(ctx, id)
	history, _, err := new(revisionCache).read(ctx, tx.Reader, project, job)
	if err := errors.Join(idErr, resultsErr, err); err != nil {
		return err
	}

	maps.DeleteFunc(results, func(host string, r store.HostResult) bool {
		looksConverged := r.Status == model.HostInSync || (r.Status == model.HostPending && r.Cause == "")
		return !looksConverged || !history.RunsRejected(host)
	})
	causes := map[string]Cause{}
	for host := range results {
		causes[host] = Cause{Text: CauseRejected, Status: model.HostPending}
	}
	return saveCauses(ctx, tx, id, results, causes, now)
}

// markRejectedAfterUndo calls MarkRejected for an undo that has just ended. It may have brought a
// rejected revision back, or rejected one that some hosts keep.
func (x *indexer) markRejectedAfterUndo(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || !x.run.Undo || x.run.Check || x.report.End == nil {
		return nil
	}

	q, err := x.tx.Request(ctx, x.run.Request)
	if q == nil || !q.State.Open() { // it is indexed again
		return err
	}
	return MarkRejected(ctx, x.tx, project, job, finishedAt(x.run))
}

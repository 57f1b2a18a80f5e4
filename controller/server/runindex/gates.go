package runindex

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

func gateFinding(rollout int64) string { return fmt.Sprintf("Rollout %d failed a gate", rollout) }

// keepGateFailures gives the hosts of a run the status that revision.History.Decide derives from
// their revision: Failed after a failed gate, and never In sync on a rejected revision.
func (x *indexer) keepGateFailures(ctx context.Context) error {
	project, job := x.serverJob()
	if x.results == nil || job == "" {
		return nil
	}
	holds, holdsErr := x.tx.Holds(ctx, project, job)
	history, err := x.revisionsAfterRun(ctx, project, job)
	if err := errors.Join(holdsErr, err); err != nil {
		return err
	}
	held := model.HoldsByHost(slices.DeleteFunc(holds, func(h model.Hold) bool { return !h.ByGate() || x.run.ID < h.Run }))

	x.causes = map[Cause][]int64{}
	failedBy := map[int64][]string{} // by rollout
	for _, r := range x.recaps {
		id := x.hosts[r.Host]
		f := revision.Facts{Host: r.Host, Found: model.HostInSync, Before: x.before[id].Status, Hold: held[r.Host]}
		if result := x.results[r.Host]; result != nil {
			f.Found = result.Status
		} else if !x.report.Variant.IsZero() {
			continue
		}

		d := history.Decide(f)
		cause := Cause{Text: CauseRejected, Status: d.Status}
		if d.Rollout != 0 {
			cause.Text = gateFinding(d.Rollout)
		}

		onlyByRevision := f.Found == model.HostInSync && f.Hold == nil
		switch {
		case d.Rollout != 0 && !onlyByRevision:
			failedBy[d.Rollout] = append(failedBy[d.Rollout], r.Host)
		case d.Status != f.Found:
			x.results[r.Host] = &store.HostJob{Job: x.run.JobID, Host: id, Status: d.Status, Started: x.run.Started, Run: x.run.ID}
			x.causes[cause] = append(x.causes[cause], id)
		}
	}

	for rollout, hosts := range failedBy {
		if err := x.replaceResults(ctx, hosts, model.HostFailed, gateFinding(rollout)); err != nil {
			return err
		}
	}
	return nil
}

// saveCaused stores the causes of statuses apart from the results of the run, so that they can end
// without another run. The results must exist.
func (x *indexer) saveCaused(ctx context.Context) error {
	for cause, hosts := range x.causes {
		hosts = slices.DeleteFunc(hosts, func(host int64) bool { return x.before[host].Run > x.run.ID })
		if len(hosts) == 0 {
			continue
		}
		if err := x.tx.SetCause(ctx, x.run.JobID, hosts, cause.Text, cause.Status, !cause.besideChanges, x.run.Started); err != nil {
			return err
		}
	}
	return nil
}

// revisionsAfterRun returns the revisions that the hosts of a run have after it. The result is
// empty if the run may release its revision, because that is decided when its request is closed.
func (x *indexer) revisionsAfterRun(ctx context.Context, project, job string) (revision.History, error) {
	q, err := x.tx.Request(ctx, x.run.Request)
	if err != nil {
		return revision.History{}, err
	}
	neverReleases := q != nil && q.Options.Parent == nil && (q.Options.Partial() || q.Options.Repeats())
	if !x.run.Check && !neverReleases {
		return revision.History{}, nil
	}

	history, _, err := x.revisions.read(ctx, x.tx.Reader, project, job)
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

// serverJob returns the job of a run that a server of this installation started, or empty names.
func (x *indexer) serverJob() (project, job string) {
	if x.run.Sender == "" {
		project, job, _ = strings.Cut(x.report.Job, "/")
	}
	return project, job
}

// FailGate gives the hosts of a new hold the status Failed.
func FailGate(ctx context.Context, tx *store.Tx, h model.Hold, now time.Time) error {
	return setByLastRun(ctx, tx, h, now, gateFinding(h.Request), func(string) model.HostStatus { return model.HostFailed })
}

// PassGate ends the status Failed on the hosts of a hold, because the gate has passed or was skipped.
// waves are the runs of the rollout. What a later check has found is unknown until the next one.
func PassGate(ctx context.Context, tx *store.Tx, h model.Hold, waves []string, now time.Time) error {
	return setByLastRun(ctx, tx, h, now, "", func(run string) model.HostStatus {
		if slices.Contains(waves, run) {
			return model.HostInSync
		}
		return model.HostUnknown
	})
}

// setByLastRun gives each host of a hold the status that follows from the job's last run there.
func setByLastRun(ctx context.Context, tx *store.Tx, h model.Hold, now time.Time, finding string, statusAfter func(run string) model.HostStatus) error {
	job, err := tx.JobID(ctx, h.FullName())
	if job == 0 {
		return err
	}
	before, err := tx.HostJobsToReplace(ctx, job)
	if err != nil {
		return err
	}
	x := &indexer{tx: tx, hosts: map[string]int64{}, run: &store.IndexedRun{Run: model.Run{Started: now, Finished: now}}}
	ids, err := x.hostIDs(ctx, h.Hosts)
	if err != nil {
		return err
	}
	byRun := map[string][]string{}
	for i, id := range ids {
		byRun[before[id].Run] = append(byRun[before[id].Run], h.Hosts[i])
	}
	for id, hosts := range byRun {
		run, err := tx.RunOwner(ctx, id)
		if err == nil && run != nil {
			err = x.setStatus(ctx, run, hosts, statusAfter(id), finding)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

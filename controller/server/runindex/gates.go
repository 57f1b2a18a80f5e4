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
// their revision: after a failed gate, that is Failed whatever a check finds.
func (x *indexer) keepGateFailures(ctx context.Context) error {
	project, job := x.serverJob()
	if x.results == nil || job == "" {
		return nil
	}
	holds, err := x.tx.Holds(ctx, project, job)
	if err != nil {
		return err
	}
	held := model.HoldsByHost(slices.DeleteFunc(holds, func(h model.Hold) bool { return !h.ByGate() || x.run.ID < h.Run }))
	var history revision.History
	var checked string
	if x.run.Check && slices.ContainsFunc(x.recaps, func(r *record.HostRecap) bool { return x.before[x.hosts[r.Host]].Status == model.HostFailed }) {
		q, requestErr := x.tx.Request(ctx, x.run.Request)
		history, _, err = readRevisions(ctx, x.tx.Reader, project, job)
		if err = errors.Join(err, requestErr); err != nil {
			return err
		}
		if q != nil {
			checked = revision.ID(q.RunSpec)
		}
	}
	failed := map[int64][]string{} // by rollout
	for _, r := range x.recaps {
		f := revision.Facts{Host: r.Host, Found: model.HostInSync, Before: x.before[x.hosts[r.Host]].Status, Newest: checked, Hold: held[r.Host]}
		if result := x.results[r.Host]; result != nil {
			f.Found = result.Status
		} else if !x.report.Variant.IsZero() {
			continue
		}
		if d := history.Decide(f); d.Rollout != 0 {
			failed[d.Rollout] = append(failed[d.Rollout], r.Host)
		}
	}
	for rollout, hosts := range failed {
		var members []int
		for _, host := range hosts {
			members = append(members, int(x.hosts[host]))
		}
		row := &store.Finding{Task: gateFinding(rollout), State: record.StateFailed, Members: record.Ranges(members)}
		if err := x.tx.AddFinding(ctx, x.run, row, len(members)); err != nil {
			return err
		}
		for _, host := range hosts {
			x.results[host] = &store.HostJob{Job: x.run.JobID, Host: x.hosts[host], Status: model.HostFailed, Started: x.run.Started, Run: x.run.ID, Finding: row.ID}
		}
	}
	return nil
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
	return setByLastRun(ctx, tx, h, now, func(string) model.HostStatus { return model.HostFailed })
}

// PassGate ends the status Failed on the hosts of a hold, because the gate has passed or was skipped.
// waves are the runs of the rollout. What a later check has found is unknown until the next one.
func PassGate(ctx context.Context, tx *store.Tx, h model.Hold, waves []string, now time.Time) error {
	return setByLastRun(ctx, tx, h, now, func(run string) model.HostStatus {
		if slices.Contains(waves, run) {
			return model.HostInSync
		}
		return model.HostUnknown
	})
}

// setByLastRun gives each host of a hold the status that follows from the job's last run there.
func setByLastRun(ctx context.Context, tx *store.Tx, h model.Hold, now time.Time, statusAfter func(run string) model.HostStatus) error {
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
			err = x.setStatus(ctx, run, hosts, statusAfter(id), gateFinding(h.Request))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

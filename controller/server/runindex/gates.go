package runindex

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// A host on which a job is held after a failed gate has the status Failed, whatever checks find there.

func gateFinding(h model.Hold) string { return fmt.Sprintf("Rollout %d failed a gate", h.Request) }

// keepGateFailures leaves the hosts of a run failed while a failed gate holds its job on them.
func (x *indexer) keepGateFailures(ctx context.Context) error {
	project, job := x.serverJob()
	if x.results == nil || job == "" {
		return nil
	}
	holds, err := x.tx.Holds(ctx, project, job)
	for _, h := range holds {
		if !h.ByGate() || x.run.ID < h.Run {
			continue
		}
		var members []int
		var results []*store.HostJob
		for _, host := range h.Hosts {
			id, result := x.hosts[host], x.results[host]
			if result == nil && x.report.Variant.IsZero() && x.includes(host) {
				result = &store.HostJob{Job: x.run.JobID, Host: id, Started: x.run.Started, Run: x.run.ID}
				x.results[host] = result
			}
			if result != nil {
				members, results = append(members, int(id)), append(results, result)
			}
		}
		if len(results) == 0 {
			continue
		}
		row := &store.Finding{Task: gateFinding(h), State: record.StateFailed, Members: record.Ranges(members)}
		if err := x.tx.AddFinding(ctx, x.run, row, len(members)); err != nil {
			return err
		}
		for _, result := range results {
			result.Status, result.Finding, result.ChangedBy = model.HostFailed, row.ID, ""
		}
	}
	return err
}

// serverJob returns the job of a run that a server of this installation started, or empty names.
func (x *indexer) serverJob() (project, job string) {
	if x.run.Sender == "" {
		project, job, _ = strings.Cut(x.report.Job, "/")
	}
	return project, job
}

func (x *indexer) includes(host string) bool {
	_, found := slices.BinarySearchFunc(x.recaps, host, func(r *record.HostRecap, host string) int { return strings.Compare(r.Host, host) })
	return found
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
			err = x.setStatus(ctx, run, hosts, statusAfter(id), gateFinding(h))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

package runindex

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// keepStatusChanges is how long status changes are kept at most. It exceeds the longest Period.
const keepStatusChanges = 35 * 24 * time.Hour

// transitions groups the hosts of a run by their previous and their new status.
type transitions map[[2]model.HostStatus][]int

func (t transitions) add(host int64, previous, status model.HostStatus) {
	key := [2]model.HostStatus{previous, status}
	t[key] = append(t[key], int(host))
}

// rows returns the changes of a run, followed by the hosts that answered again.
func (t transitions) rows(run *store.IndexedRun, answered []int) (rows []store.StatusChange) {
	at := finishedAt(run)
	for _, key := range slices.SortedFunc(maps.Keys(t), func(a, b [2]model.HostStatus) int { return slices.Compare(a[:], b[:]) }) {
		rows = append(rows, store.StatusChange{At: at, Run: run.ID, Job: run.JobID, Previous: key[0], Status: key[1], Members: record.Ranges(t[key])})
	}
	if len(answered) > 0 {
		rows = append(rows, store.StatusChange{At: at, Run: run.ID, Status: store.Answered, Members: record.Ranges(answered)})
	}
	return rows
}

// finishedAt returns when a run finished, or when it started if that is unknown or implausible.
func finishedAt(run *store.IndexedRun) time.Time {
	if run.Finished.IsZero() || run.Finished.After(time.Now().Add(time.Hour)) { // the sender's clock may be wrong
		return run.Started
	}
	return run.Finished
}

// saveStatuses records when hosts answered and their statuses, and what this changes.
func (x *indexer) saveStatuses(ctx context.Context) (err error) {
	var answered []int
	var removedBefore, answeredBefore map[int64]bool
	if x.run.State != record.StateRunning {
		answered, err = x.tx.HostsAnsweringAgain(ctx, x.run, x.unreachable(), finishedAt(x.run))
	}
	if err == nil && x.results != nil {
		removedBefore, err = x.tx.RemovedHosts(ctx, x.run.JobID)
	}
	if err == nil && x.results != nil && x.run.Unreachable > 0 {
		answeredBefore, err = x.tx.HostsAnsweredSince(ctx, x.run.JobID)
	}
	for _, step := range []func(context.Context) error{x.saveLastSeen, x.saveResults} {
		if err == nil {
			err = step(ctx)
		}
	}
	var removed map[int64]bool
	if err == nil && x.results != nil {
		removed, err = x.tx.RemovedHosts(ctx, x.run.JobID)
	}
	if err != nil {
		return err
	}
	return x.tx.AddStatusChanges(ctx, x.transitions(removedBefore, removed, answeredBefore).rows(x.run, answered))
}

// transitions compares the job's results before and after the run.
func (x *indexer) transitions(removedBefore, removed, answeredBefore map[int64]bool) transitions {
	saved := make(map[int64]model.HostStatus, len(x.results))
	for _, result := range x.results {
		if x.before[result.Host].Run <= x.run.ID {
			saved[result.Host] = result.Status
		}
	}
	affected := map[int64]bool{}
	maps.Copy(affected, removedBefore)
	maps.Copy(affected, removed)
	for host := range saved {
		affected[host] = true
	}
	t := transitions{}
	for host := range affected {
		previous, status := x.before[host].Status, cmp.Or(saved[host], x.before[host].Status)
		if removedBefore[host] {
			previous = ""
		}
		if removed[host] {
			status = ""
		}
		if previous != status || saved[host] == model.HostUnreachable && answeredBefore[host] {
			t.add(host, previous, status)
		}
	}
	for _, host := range x.hadOnlyLeftovers { // for RevertPlan
		if saved[host] == model.HostPending {
			t.add(host, model.HostPending, model.HostPending)
		}
	}
	return t
}

// DriftedBefore returns the ids of the hosts whose drift a run has corrected.
func DriftedBefore(ctx context.Context, db store.Reader, run string) (map[int64]bool, error) {
	members, err := db.FirstStatusChange(ctx, run, model.HostDrifted, model.HostInSync)
	hosts := map[int64]bool{}
	for _, span := range parseRanges(members) {
		for id := span[0]; id <= span[1]; id++ {
			hosts[int64(id)] = true
		}
	}
	return hosts, err
}

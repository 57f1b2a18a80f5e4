package runindex

import (
	"maps"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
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

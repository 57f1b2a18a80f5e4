package undo

import (
	"fmt"

	"volant/controller/record"
)

// useBatches numbers the batches of the hosts. A single batch has no number.
func (u *undoing) useBatches(batches [][]string) {
	u.batchOf = map[string]int{}
	for i, hosts := range batches {
		for _, host := range hosts {
			if len(batches) > 1 {
				u.batchOf[host] = i + 1
			}
		}
	}
}

// notReached returns the result of a host whose batch must not start because an earlier one has failed, or nil.
func (u *undoing) notReached(host string) *record.Undone {
	u.mu.Lock()
	defer u.mu.Unlock()
	failed := u.firstFailure
	if failed == nil || failed.Batch >= u.batchOf[host] {
		return nil
	}
	reason := "the undo stopped because it failed on %s in batch %d; correct that and undo again, or leave that host out"
	if u.opt.Request.Check {
		reason = "the undo would stop because it would fail on %s in batch %d; correct that, or leave that host out"
	}
	return u.unreached(host, fmt.Sprintf(reason, failed.Host, failed.Batch))
}

func (u *undoing) unreached(host, reason string) *record.Undone {
	return &record.Undone{Run: u.plan.ID, Host: host, State: record.HostUndoFailed, NotReached: true, Reason: reason}
}

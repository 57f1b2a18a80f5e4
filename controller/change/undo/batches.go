package undo

import (
	"fmt"
	"maps"
	"slices"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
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

// awaitingOthers returns the hosts that are undone together with or before a host with work that
// they lack. Until that host is undone, the two may not fit together. Replicas have the same work.
func (u *undoing) awaitingOthers(batches [][]string) map[string]bool {
	awaiting := map[string]bool{}
	pending := map[work]bool{}
	for _, hosts := range slices.Backward(batches) {
		own := map[string]int{}
		for _, name := range hosts {
			if !u.departed[name] {
				found := u.plan.hosts[name].undoWork(u.opt.Handlers)
				own[name] = len(found)
				maps.Copy(pending, found)
			}
		}
		for name, count := range own {
			awaiting[name] = count < len(pending)
		}
	}
	return awaiting
}

// work is a task with changes that an undo reverses. name is empty for files, since replicas may
// have other names for their releases and certificates.
type work struct {
	path, task, name string
	place            change.Place
}

func (h *hostPlan) undoWork(handlers bool) map[work]bool {
	found := map[work]bool{}
	for _, s := range h.steps {
		for _, c := range s.Changes {
			switch {
			case c.Reversal == wire.ReversalNone, c.Kind == wire.ChangeProgram && !handlers:
			case c.Kind == wire.ChangeFile:
				found[work{s.Path, s.Task, "", s.Place}] = true
			default:
				found[work{s.Path, s.Task, c.Name, s.Place}] = true
			}
		}
	}
	return found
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
	switch {
	case failed.State == record.HostLeftAlone:
		reason = "%s in batch %d is left alone and stays drained, and the undo takes no other host out of service; undo that host first, or leave it out"
	case u.opt.Request.Check:
		reason = "the undo would stop because it would fail on %s in batch %d; correct that, or leave that host out"
	}
	return u.unreached(host, fmt.Sprintf(reason, failed.Host, failed.Batch))
}

func (u *undoing) unreached(host, reason string) *record.Undone {
	return &record.Undone{Run: u.plan.ID, Host: host, State: record.HostUndoFailed, NotReached: true, Reason: reason}
}

package notify

import (
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
)

// combine returns the result of runs on disjoint hosts, such as slices, as if they were one run.
func combine(runs []*model.Run) (record.State, record.Counts) {
	var c record.Counts
	for _, r := range runs {
		c = record.Counts{OK: c.OK + r.OK, Changed: c.Changed + r.Changed, Failed: c.Failed + r.Failed, Unreachable: c.Unreachable + r.Unreachable}
	}
	for _, state := range []record.State{record.StateRunning, record.StateInterrupted, record.StateCancelled} {
		if slices.ContainsFunc(runs, func(r *model.Run) bool { return r.State == state }) {
			return state, c
		}
	}
	broken := slices.ContainsFunc(runs, func(r *model.Run) bool { return r.State == record.StateFailed && r.Failed+r.Unreachable == 0 })
	switch bad := c.Failed + c.Unreachable; {
	case broken, bad > 0 && c.OK+c.Changed == 0:
		return record.StateFailed, c
	case c.Failed > 0:
		return record.StateSomeFailed, c
	case c.Unreachable > 0:
		return record.StateSomeUnreachable, c
	case c.Changed > 0:
		return record.StateChanged, c
	case c.OK == 0:
		return record.StateNoHosts, c
	}
	return record.StateOK, c
}

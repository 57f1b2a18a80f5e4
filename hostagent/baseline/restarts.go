package baseline

import (
	"slices"
	"time"

	"volant/hostagent/undo/system"
)

const (
	// crashingWithin is the time in which two crashes show that a service was already broken.
	crashingWithin = 10 * time.Minute
	// cyclingWithin is the longest time between the regular exits of a worker.
	cyclingWithin = 24 * time.Hour
)

// history is the starts of one service, the oldest first.
type history []system.Start

// split returns the starts up to a time, and those after it.
func (h history) split(at time.Time) (before, after history) {
	if i := slices.IndexFunc(h, func(s system.Start) bool { return s.At.After(at) }); i >= 0 {
		return h[:i], h[i:]
	}
	return h, nil
}

// sinceRequest returns the time of the last start by request, and the restarts after it.
func (h history) sinceRequest() (requested time.Time, restarts history) {
	for i, s := range slices.Backward(h) {
		if s.Cause == system.ByRequest {
			return s.At, h[i+1:]
		}
	}
	return time.Time{}, h
}

// count returns the number of starts with a cause after a time.
func (h history) count(cause system.Cause, after time.Time) (n int) {
	for _, s := range h {
		if s.Cause == cause && s.At.After(after) {
			n++
		}
	}
	return n
}

// cycles reports whether systemd's last restart of the service was after a time, and followed an
// exit with 0.
func (h history) cycles(after time.Time) bool {
	for _, s := range slices.Backward(h) {
		if s.Cause != system.ByRequest {
			return s.Cause == system.AfterExit && s.At.After(after)
		}
	}
	return false
}

// habitOf returns the state of a service that systemd has restarted, or is about to.
func habitOf(u *system.ServiceStatus, starts history) state {
	now := time.Now()
	waits := u.Condition == system.ServiceCrashed
	_, restarts := starts.sinceRequest()
	switch {
	case waits && !u.Unit.Clean:
		return crashing
	case waits, starts.cycles(now.Add(-cyclingWithin)):
		return cycling
	case restarts.count(system.AfterCrash, now.Add(-crashingWithin)) > 1:
		return crashing
	case len(starts) == 0 && now.Sub(u.Unit.Started) < crashingWithin: // it may be either
		return crashing
	}
	return running
}

// restartedItself reports whether systemd has restarted a service since the snapshot, or is about
// to.
func (c *comparison) restartedItself(u *system.ServiceStatus) bool {
	return u.Condition == system.ServiceCrashed || (u.Unit.Restarts > 0 && u.Unit.Changed.After(c.since))
}

// judgeRestarts returns what is wrong with the restarts of a service, or "". It makes a worker
// that exits as usual look like a service that stays up.
//
// A crash is forgiven while services start, since one may have to wait for another, or lose its
// database for a moment. The service then has to stay up.
func (c *comparison) judgeRestarts(u *system.ServiceStatus, starts history) (fault string) {
	earlier, later := starts.split(c.taken)
	requested, restarts := later.sinceRequest()
	settled := c.taken
	if last := latest(c.lastStart, requested); !last.IsZero() {
		settled = last.Add(Stable)
	}

	waitsAfterCrash := u.Condition == system.ServiceCrashed && !u.Unit.Clean
	before := c.before.find(u)
	worker := (before != nil && before.State == cycling) || earlier.cycles(c.taken.Add(-cyclingWithin))
	endedLate := u.Unit.Ended.After(settled)
	justCrashed := waitsAfterCrash || (len(restarts) > 0 && restarts[len(restarts)-1].Cause == system.AfterCrash)
	switch {
	case restarts.count(system.AfterCrash, settled) > 0, waitsAfterCrash && endedLate:
		return "it crashed"
	case worker && !justCrashed:
		if u.Condition == system.ServiceCrashed {
			u.Condition = system.ServiceUp
		}
		u.Unit.Restarts, u.Unit.Started = 0, requested
	case endedLate && restarts.count(system.AfterExit, c.taken) > 1: // one exit may be its way to reload
		return "it kept exiting"
	case endedLate && len(starts) == 0 && u.Unit.Restarts > 1: // this user may not read the journal
		return "it kept crashing"
	}
	return ""
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

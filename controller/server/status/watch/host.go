package watch

import (
	"time"

	"volant/controller/engine/watch/listen"
	"volant/controller/server/model"
)

// A hint that its check has not cleared is checked again, up to maxTries times in all.
const (
	maxTries        = 3
	retryUnfinished = 5 * time.Second
	retryFinished   = time.Minute
)

// clearWithin is how long after the end of a check a busy agent may take to withdraw its hint.
const clearWithin = 5 * time.Second

// host is what is known about one host of a job.
type host struct {
	line  listen.Line // the latest, which may be of an earlier listener
	heard bool        // by the present listener
	known bool        // the job has run on it

	serial  uint64    // of the latest hint
	since   time.Time // when it began to wait for a check; zero if it does not
	delayed bool      // this wait is counted as delayed
	tries   int       // checks that were requested for serial
	retry   time.Time // when the next of them is due; zero for never
	refusal string    // why the last one could not be requested
	// clearedBy is when the first check for serial should have cleared the hint.
	clearedBy time.Time
	// introduced is set if it has no set, although a check was requested to register one.
	introduced bool

	// registered is set once the host has had a set, and agentLost while it has none again.
	registered bool
	agentLost  time.Time
	// unsharedLoss is the last agentLost until the other jobs on the host have been told.
	unsharedLoss time.Time

	stored *model.WatchStatus
	kind   hostKind // as which it is counted
}

// receive takes a line of the listener, and reports whether it is about a new change.
func (h *host) receive(line listen.Line) bool {
	h.line, h.heard = line, true
	if line.Hint == nil {
		return false
	}
	if line.Hint.Registered {
		h.introduced = false // its agent may be replaced
	}
	if line.Hint.Serial == h.serial {
		return false
	}
	h.serial, h.tries, h.retry, h.refusal = line.Hint.Serial, 0, time.Time{}, ""
	h.clearedBy = time.Time{}
	return h.serial != 0
}

// noteAgent notices that the agent that had the host's set is missing or was reinstalled. The host
// may then be another machine.
func (h *host) noteAgent(now time.Time) {
	hint := h.line.Hint
	if hint != nil && hint.Registered {
		h.registered = true
		h.agentLost = time.Time{}
		return
	}

	lacksSet := hint != nil || h.line.NoAgent
	if lacksSet && h.registered {
		h.registered = false
		h.agentLost = now.UTC().Truncate(time.Millisecond)
		h.unsharedLoss = h.agentLost
		h.tries = 0
	}
}

// wantsCheck reports whether the host has a hint to check, or needs a check to start watching.
func (h *host) wantsCheck(now time.Time) bool {
	retryDue := !h.retry.IsZero() && !now.Before(h.retry)
	switch hint := h.line.Hint; {
	case hint == nil && (h.agentLost.IsZero() || !h.line.NoAgent):
		return false
	case hint == nil, !hint.Registered:
		return h.known && (!h.introduced || retryDue)
	}
	return h.serial != 0 && (h.tries == 0 || retryDue)
}

// isIdle reports whether a host needs nothing, and stays as it is however much time passes.
func (h *host) isIdle(now time.Time) bool {
	awaitsCheck := h.wantsCheck(now) || !h.since.IsZero()
	awaitsTime := now.Before(h.retry) || !now.After(h.clearedBy)
	return !awaitsCheck && !awaitsTime && h.unsharedLoss.IsZero()
}

// requested notes a check of the host, or why none could be requested.
func (h *host) requested(refusal string) {
	h.since, h.delayed, h.retry, h.refusal = time.Time{}, false, time.Time{}, refusal
	h.introduced = h.line.Hint == nil || !h.line.Hint.Registered
	h.tries++
}

// checked notes the end of a check. If the hint stays, it is checked again after a pause.
func (h *host) checked(now time.Time, pause time.Duration) {
	if h.tries == 1 {
		h.clearedBy = now.Add(clearWithin)
	}
	if h.tries > 0 && h.tries < maxTries {
		h.retry = now.Add(pause)
	}
}

// isUnchecked reports whether the agent still reports a change after the checks for it.
func (h *host) isUnchecked(now time.Time) bool {
	if hint := h.line.Hint; hint == nil || !hint.Registered || h.refusal != "" {
		return false
	}
	outlastsCheck := !h.clearedBy.IsZero() && now.After(h.clearedBy)
	return h.serial != 0 && (h.tries >= maxTries || outlastsCheck)
}

// problem says why a change on the host would not be found.
func (h *host) problem(now time.Time) string {
	switch hint := h.line.Hint; {
	case hint == nil:
		return h.line.Problem
	case h.refusal != "":
		return "A check could not be requested. " + h.refusal
	case !hint.Registered:
		return "Nothing is watched until a run or a check of the job reaches the host."
	case h.isUnchecked(now):
		return model.ProblemUnchecked
	}
	return ""
}

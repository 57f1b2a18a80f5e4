package watch

import (
	"time"

	"volant/controller/server/model"
	"volant/controller/watch/listen"
)

// The limits of one host. It gets quickChecks at once. Each further one doubles the pause before
// the next, from firstPause to longestPause, and it regains one per longestPause.
const (
	quickChecks  = 8
	firstPause   = 5 * time.Second
	longestPause = 5 * time.Minute
)

// A hint that its check has not cleared is checked again, up to maxTries times in all.
const (
	maxTries        = 3
	retryUnfinished = 5 * time.Second
	retryFinished   = time.Minute
)

// bucket is a token bucket, kept as the time at which it is full again.
type bucket struct{ full time.Time }

// used returns how many tokens are missing. One returns in each period.
func (b bucket) used(now time.Time, period time.Duration) int {
	if !b.full.After(now) {
		return 0
	}
	return int((b.full.Sub(now) + period - 1) / period)
}

func (b *bucket) take(now time.Time, period time.Duration, n int) {
	if b.full.Before(now) {
		b.full = now
	}
	b.full = b.full.Add(time.Duration(n) * period)
}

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
	// introduced is set if it has no set, although a check was requested to register one.
	introduced bool

	checks    bucket
	lastCheck time.Time
	stored    *model.WatchStatus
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
	return h.serial != 0
}

// wantsCheck reports whether the host has a hint to check, or needs a check to start watching.
func (h *host) wantsCheck(now time.Time) bool {
	retryDue := !h.retry.IsZero() && !now.Before(h.retry)
	switch hint := h.line.Hint; {
	case hint == nil:
		return false
	case !hint.Registered:
		return h.known && (!h.introduced || retryDue)
	}
	return h.serial != 0 && (h.tries == 0 || retryDue)
}

// limited reports whether the host has to pause.
func (h *host) limited(now time.Time) bool { return now.Before(h.pauseEnd(now)) }

// pauseEnd returns when the pause after the last check ends, or zero if there is none.
func (h *host) pauseEnd(now time.Time) time.Time {
	excess := h.checks.used(now, longestPause) - quickChecks
	if excess < 0 {
		return time.Time{}
	}
	return h.lastCheck.Add(min(longestPause, firstPause<<min(excess, 10)))
}

// requested notes a check of the host, or why none could be requested.
func (h *host) requested(now time.Time, refusal string) {
	h.checks.take(now, longestPause, 1)
	h.lastCheck, h.since, h.delayed, h.retry, h.refusal = now, time.Time{}, false, time.Time{}, refusal
	h.introduced = !h.line.Hint.Registered
	h.tries++
}

// checked notes the end of a check. If the hint stays, it is checked again after a pause.
func (h *host) checked(now time.Time, pause time.Duration) {
	if h.tries > 0 && h.tries < maxTries {
		h.retry = now.Add(pause)
	}
}

// problem says why a change on the host would not be found.
func (h *host) problem() string {
	switch hint := h.line.Hint; {
	case hint == nil:
		return h.line.Problem
	case h.refusal != "":
		return "A check could not be requested. " + h.refusal
	case !hint.Registered:
		return "Nothing is watched until a run or a check of the job reaches the host."
	case h.serial != 0 && h.tries >= maxTries:
		return "Something has changed, but the checks have not reached the task that manages it. Run or check the job."
	}
	return ""
}

package watch

import (
	"sync"
	"time"
)

// The limits of one host. It gets quickChecks at once. Each further one doubles the pause before
// the next, from firstPause to longestPause, and it regains one per longestPause.
const (
	quickChecks  = 8
	firstPause   = 5 * time.Second
	longestPause = 5 * time.Minute
)

// The limits of all jobs together, as token buckets.
const (
	fleetChecks, fleetCheckPeriod = 30, 2 * time.Second
	fleetHosts, fleetHostPeriod   = 2000, 10 * time.Millisecond
	maxBatch                      = fleetHosts / 2 // hosts of one check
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

// HostLimit limits how often a job checks one host without a user's request. The zero value is
// ready.
type HostLimit struct {
	checks    bucket
	lastCheck time.Time
}

// Limited reports whether the host has to pause.
func (l *HostLimit) Limited(now time.Time) bool { return now.Before(l.pauseEnd(now)) }

// Take counts a check.
func (l *HostLimit) Take(now time.Time) {
	l.checks.take(now, longestPause, 1)
	l.lastCheck = now
}

// pauseEnd returns when the pause after the last check ends, or zero if there is none.
func (l *HostLimit) pauseEnd(now time.Time) time.Time {
	excess := l.checks.used(now, longestPause) - quickChecks
	if excess < 0 {
		return time.Time{}
	}
	return l.lastCheck.Add(min(longestPause, firstPause<<min(excess, 10)))
}

// FleetLimit limits such checks for all jobs together. The zero value is ready, and safe for
// concurrent use.
type FleetLimit struct {
	mu            sync.Mutex
	checks, hosts bucket
}

// Room returns how many hosts a check may have now, which is 0 while checks have to pause.
func (l *FleetLimit) Room(now time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()

	tooManyChecks := l.checks.used(now, fleetCheckPeriod) >= fleetChecks
	tooManyHosts := l.hosts.used(now, fleetHostPeriod) > fleetHosts-maxBatch
	if tooManyChecks || tooManyHosts {
		return 0
	}
	return maxBatch
}

// Take counts a check of some hosts.
func (l *FleetLimit) Take(now time.Time, hosts int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.checks.take(now, fleetCheckPeriod, 1)
	l.hosts.take(now, fleetHostPeriod, hosts)
}

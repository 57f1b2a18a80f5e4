// Package budget limits the runs that hosts can cause: the checks after hints and other events, and
// the runs that catch up. A host is not trusted, so it must not be able to keep a server busy.
//
// A server has one [Budget], in memory. Package reconcile spends it when it requests such a run.
// A run that exceeds it is delayed, not dropped.
package budget

import (
	"maps"
	"sync"
	"time"
)

// The limits of one host in one job. It gets QuickRuns at once. Each further run doubles the pause
// before the next, from FirstPause to longestPause, and it regains one per longestPause.
const (
	QuickRuns    = 8
	FirstPause   = 5 * time.Second
	longestPause = 5 * time.Minute
)

// The limits of all jobs together, as token buckets.
const (
	fleetRuns, fleetRunPeriod = 30, 2 * time.Second
	fleetHosts                = 2000
	// HostPeriod is the time in which the fleet regains one host.
	HostPeriod = 10 * time.Millisecond
	// MaxHosts bounds the hosts of one run.
	MaxHosts = fleetHosts / 2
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

type jobHost struct{ job, host string }

// account is what a job has spent on a host.
type account struct {
	runs bucket
	last time.Time
}

// Budget is safe for concurrent use. Its methods name a job as PROJECT/JOB.
type Budget struct {
	now func() time.Time

	mu          sync.Mutex
	runs, hosts bucket
	accounts    map[jobHost]account
	pruned      time.Time
}

// New returns a full Budget with a clock.
func New(now func() time.Time) *Budget {
	return &Budget{now: now, accounts: map[jobHost]account{}}
}

// Room returns how many hosts a run may have now, which is 0 while all jobs have to pause.
func (b *Budget) Room() int {
	b.mu.Lock()
	defer b.mu.Unlock()

	now := b.now()
	tooManyRuns := b.runs.used(now, fleetRunPeriod) >= fleetRuns
	tooManyHosts := b.hosts.used(now, HostPeriod) > fleetHosts-MaxHosts
	if tooManyRuns || tooManyHosts {
		return 0
	}
	return MaxHosts
}

// PausedUntil returns when a host may have its next run of a job, or zero if it may now.
func (b *Budget) PausedUntil(job, host string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()

	now := b.now()
	a := b.accounts[jobHost{job, host}]
	excess := a.runs.used(now, longestPause) - QuickRuns
	if excess < 0 {
		return time.Time{}
	}
	if end := a.last.Add(min(longestPause, FirstPause<<min(excess, 10))); end.After(now) {
		return end
	}
	return time.Time{}
}

// LastSpent returns when a job last spent a run on a host. It may be zero after five minutes.
func (b *Budget) LastSpent(job, host string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.accounts[jobHost{job, host}].last
}

// Spend counts one run of a job on some hosts.
func (b *Budget) Spend(job string, hosts []string) {
	b.mu.Lock()
	defer b.mu.Unlock()

	now := b.now()
	if now.Sub(b.pruned) > longestPause { // hosts come and go
		maps.DeleteFunc(b.accounts, func(_ jobHost, a account) bool { return a.runs.full.Before(now) })
		b.pruned = now
	}

	b.runs.take(now, fleetRunPeriod, 1)
	b.hosts.take(now, HostPeriod, len(hosts))
	for _, host := range hosts {
		a := b.accounts[jobHost{job, host}]
		a.runs.take(now, longestPause, 1)
		a.last = now
		b.accounts[jobHost{job, host}] = a
	}
}

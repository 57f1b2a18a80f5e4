package budget

import (
	"testing"
	"time"
)

func TestFloodingHostSlowsDown(t *testing.T) {
	start := time.Now()
	now := start
	b := New(func() time.Time { return now })
	var times []time.Duration
	for ; now.Sub(start) < 2*time.Hour; now = now.Add(time.Second) {
		if b.PausedUntil("infra/site", "web1").IsZero() {
			b.Spend("infra/site", []string{"web1"})
			times = append(times, now.Sub(start))
		}
	}

	n := len(times)
	if times[QuickRuns-1] != (QuickRuns-1)*time.Second || times[QuickRuns]-times[QuickRuns-1] != FirstPause || times[n-1]-times[n-2] != longestPause {
		t.Errorf("got runs at %v, want %d at once and then pauses from %s to %s", times, QuickRuns, FirstPause, longestPause)
	}
	if !b.PausedUntil("infra/site", "web2").IsZero() || !b.PausedUntil("infra/other", "web1").IsZero() {
		t.Error("want no pause for another host or job")
	}

	now = now.Add(2 * time.Hour)
	b.Spend("infra/site", []string{"web2"})
	if !b.PausedUntil("infra/site", "web1").IsZero() || len(b.accounts) != 1 {
		t.Errorf("got %v, want the host to be forgotten after a quiet time", b.accounts)
	}
}

func TestAllJobsShareTheRuns(t *testing.T) {
	now := time.Now()
	b := New(func() time.Time { return now })
	runs := 0
	for ; b.Room() > 0 && runs < 2*fleetRuns; runs++ {
		b.Spend("infra/site", []string{"web1"})
	}
	now = now.Add(fleetRunPeriod)
	if runs != fleetRuns || b.Room() != MaxHosts {
		t.Errorf("got %d runs at once and then room for %d hosts, want %d and %d", runs, b.Room(), fleetRuns, MaxHosts)
	}
}

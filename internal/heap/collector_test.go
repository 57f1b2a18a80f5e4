package heap

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/testkit/testwait"
)

func TestPercentAndReleaseFollowHeapState(t *testing.T) {
	for name, c := range map[string]struct {
		before, now   heapState
		percent       int
		shouldRelease bool
	}{
		"small":            {heapState{70 << 20, 80 << 20, 1 << 30, 0}, heapState{70 << 20, 100 << 20, 1 << 30, 0}, 191, false},
		"at the start":     {heapState{}, heapState{}, 1700, false},
		"after a burst":    {heapState{500 << 20, 700 << 20, 3 << 30, 0}, heapState{500 << 20, 700 << 20, 3<<30 + 1<<20, 0}, largePercent, true},
		"within a burst":   {heapState{500 << 20, 700 << 20, 3 << 30, 0}, heapState{500 << 20, 720 << 20, 3<<30 + 50<<20, 0}, largePercent, false},
		"quiet, all lives": {heapState{500 << 20, 520 << 20, 3 << 30, 0}, heapState{500 << 20, 520 << 20, 3 << 30, 0}, largePercent, false},
	} {
		if got := c.now.percent(0); got != c.percent {
			t.Errorf("%s: %d percent", name, got)
		}
		if got := c.now.shouldRelease(c.before); got != c.shouldRelease {
			t.Errorf("%s: gives %v", name, got)
		}
	}
	if h := readHeap(); h.allocated == 0 || h.held == 0 {
		t.Errorf("nothing is read: %+v", h)
	}
}

// TestCollectorFollowsHeap: the high initial percentage drops once the live heap is large.
func TestCollectorFollowsHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer Steer()()
	live := make([]byte, 2*largeHeap)
	defer runtime.KeepAlive(live)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	if !testwait.Poll(testwait.Timeout, func() bool {
		runtime.GC()
		metrics.Read(percent)
		return percent[0].Value.Uint64() == largePercent
	}) {
		t.Errorf("GOGC is %d, want %d", percent[0].Value.Uint64(), largePercent)
	}
}

func TestPercentOfExpectedHeap(t *testing.T) {
	for live, want := range map[uint64]int{200: 160, 400: 44, 500: largePercent, 900: largePercent} {
		if got := (heapState{live: live << 20, roots: 50 << 20}).percent(600 << 20); got != want {
			t.Errorf("%d MB live: %d percent, want %d", live, got, want)
		}
	}
}

// TestExpectEnds: a heap that does not grow as expected is soon collected as usual again.
func TestExpectEnds(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	runtime.GC()
	synctest.Test(t, func(t *testing.T) {
		steering.Lock()
		steering.ctx, steering.highest = context.Background(), 0
		steering.Unlock()
		goal := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}}
		Expect(1 << 30)
		time.Sleep(time.Second) // within the period of expected growth
		metrics.Read(goal)
		if goal[0].Value.Uint64()>>20 < 800 {
			t.Errorf("the next collection is at %d bytes", goal[0].Value.Uint64())
		}
		time.Sleep(growthDuration) // the period expires
		metrics.Read(goal)
		if goal[0].Value.Uint64() > 2*collectorSlack {
			t.Errorf("the next collection is still at %d bytes", goal[0].Value.Uint64())
		}
	})
}

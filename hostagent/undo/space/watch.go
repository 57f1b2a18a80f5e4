package space

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"volant/wire"
)

// Idle is what a check returns when it has nothing to remove, however full the file system gets.
const Idle = math.MaxInt64

const (
	// fastestWriter is in bytes per millisecond. It cannot fill a file system between two checks.
	fastestWriter = 8 << 20
	minInterval   = 2 * time.Millisecond
	maxInterval   = time.Second
)

// A sub-task that writes less than smallDemand relies on a check within the last recentCheck.
const (
	smallDemand = 64 << 10
	recentCheck = 100 * time.Millisecond
)

// Watcher makes room for the sub-tasks of one process. The zero value is ready for use.
type Watcher struct {
	checked atomic.Int64 // Unix nanoseconds
}

// Watch calls check, and then again until stop is called: the less space is free, the more often.
// check makes room for a demand, and returns the free bytes or Idle. Its calls do not overlap,
// and stop does not wait for one.
func (all *Watcher) Watch(task *wire.Task, check func(Demand) (free int64)) (stop func()) {
	if !Writes(task) {
		return func() {}
	}
	w, demand := &watch{check: check}, DemandOf(task)
	if demand == Unknown { // a known demand is covered by the first check
		w.demand = demand
	}
	now, wait := time.Now().UnixNano(), recentCheck
	if demand >= smallDemand || time.Duration(now-all.checked.Load()).Abs() > recentCheck {
		wait = interval(check(demand))
		all.checked.Store(now)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(wait, w.poll)
	return w.stop
}

type watch struct {
	check  func(Demand) int64
	demand Demand

	mu    sync.Mutex  // guards timer
	timer *time.Timer // nil after stop
}

func interval(free int64) time.Duration {
	milliseconds := min(free/fastestWriter, maxInterval.Milliseconds())
	return max(time.Duration(milliseconds)*time.Millisecond, minInterval)
}

func (w *watch) poll() {
	start := time.Now()
	wait := interval(w.check(w.demand))
	wait = max(wait, min(10*time.Since(start), 50*time.Millisecond)) // a large store takes time to list
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Reset(wait)
	}
}

func (w *watch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

package fleet

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	overloadTick = 250 * time.Millisecond
	// slowHandshake is far more than a handshake takes on any network.
	slowHandshake = 3 * time.Second
	// maxExcused is how many attempts in a row may fail during an overload without counting.
	maxExcused = 5
)

// overload detects when a timeout may not be the host's fault: this process was not scheduled in time, or even
// the successful handshakes were slow.
type overload struct {
	tick, noticed atomic.Pointer[time.Time] // the last of each
	stalls        atomic.Uint64             // how often this process was not scheduled in time
}

// watch measures how late this process wakes up, until ctx ends.
func (o *overload) watch(ctx context.Context) {
	ticker := time.NewTicker(overloadTick)
	defer ticker.Stop()
	for {
		if o.late() {
			o.note()
			o.stalls.Add(1)
		}
		o.tick.Store(new(time.Now()))
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (o *overload) late() bool {
	tick := o.tick.Load()
	return tick != nil && time.Since(*tick) > 2*overloadTick
}

func (o *overload) note() { o.noticed.Store(new(time.Now())) }

// since reports whether there was an overload after t.
func (o *overload) since(t time.Time) bool {
	late := o.late() // first: watch notes a delay before it ends it
	noticed := o.noticed.Load()
	return late || noticed != nil && noticed.After(t)
}

// stalledSince reports whether this process has stalled since stalls had the value n.
func (o *overload) stalledSince(n uint64) bool { return o.late() || o.stalls.Load() != n }

// settle returns at once if this process has not stalled since stalls had the value n. Otherwise it
// waits until the process has run for d without a stall, and tries that maxExcused times.
func (o *overload) settle(ctx context.Context, n uint64, d time.Duration) error {
	for try := 0; try < maxExcused && o.stalledSince(n); try++ {
		n = o.stalls.Load()
		select {
		case <-time.After(d):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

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
}

// watch measures how late this process wakes up, until ctx ends.
func (o *overload) watch(ctx context.Context) {
	ticker := time.NewTicker(overloadTick)
	defer ticker.Stop()
	for {
		if o.late() {
			o.note()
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

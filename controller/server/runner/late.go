package runner

import (
	"sync"
	"time"
)

// duty is something that is done again and again. It is late when its time has come and it
// is not done. The zero value has no time.
type duty struct {
	mu  sync.Mutex
	due time.Time
}

// next says when it is to be done next. The zero time is: when something happens.
func (d *duty) next(at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.due = at
}

// begins says that it is done now, unless it should have been earlier.
func (d *duty) begins(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.due.IsZero() || d.due.After(now) {
		d.due = now
	}
}

func (d *duty) late(now time.Time) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.due.IsZero() {
		return 0
	}
	return max(0, now.Sub(d.due))
}

// Awaited starts the clock of Late, although Run may be called later.
func (r *Runner) Awaited() { r.queue.begins(r.Now()) }

// Late is how long the queue has been behind. Runs that wait for other runs, a window or an
// approval do not count.
func (r *Runner) Late() time.Duration { return r.queue.late(r.Now()) }

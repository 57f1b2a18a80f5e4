package throttle

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"
)

type timerKey struct{}

// Timer is a timeout that does not count the time spent waiting for the limit or in a Queue.
type Timer struct {
	outer *Timer
	// countsLimit is set for a budget, which only a Queue stops.
	countsLimit bool

	mu      sync.Mutex // guards what follows
	timer   *time.Timer
	left    time.Duration // at since
	since   time.Time
	waiters int
}

// WithTimer returns a context that ends with cause after d, not counting pauses. The caller cancels it.
func WithTimer(ctx context.Context, d time.Duration, cause error) (context.Context, *Timer, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	t := newTimer(ctx, d, func() { cancel(cause) })
	return context.WithValue(ctx, timerKey{}, t), t, func() {
		t.Stop()
		cancel(nil)
	}
}

// WithBudget returns a timer for a loop of attempts under the returned context. It counts all time
// except that in a Queue, and calls spent after d. The caller stops it.
func WithBudget(ctx context.Context, d time.Duration, spent func()) (context.Context, *Timer) {
	t := newTimer(ctx, d, spent)
	t.countsLimit = true
	return context.WithValue(ctx, timerKey{}, t), t
}

func newTimer(ctx context.Context, d time.Duration, expired func()) *Timer {
	return &Timer{outer: timerOf(ctx), timer: time.AfterFunc(d, expired), left: d, since: time.Now()}
}

func timerOf(ctx context.Context) *Timer {
	t, _ := ctx.Value(timerKey{}).(*Timer)
	return t
}

// WithTimeout is like context.WithTimeoutCause, but does not count pauses.
func WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	inner, t, cancel := WithTimer(ctx, d, cause)
	ended, release := context.WithCancel(inner)
	return &timed{Context: inner, parent: ctx, ended: ended, timer: t, cause: cause}, func() {
		cancel()
		release()
	}
}

// timed has the error of a context with a deadline. Its Done channel is not that of the embedded
// context, because derived contexts would then take their error from that one.
type timed struct {
	context.Context
	parent, ended context.Context
	timer         *Timer
	cause         error
}

func (c *timed) Done() <-chan struct{} { return c.ended.Done() }

// AfterFunc spares each derived context a goroutine.
func (c *timed) AfterFunc(f func()) (stop func() bool) { return context.AfterFunc(c.ended, f) }

func (c *timed) Err() error {
	switch {
	case c.ended.Err() == nil:
		return nil
	case c.timer.Left() <= 0 && errors.Is(context.Cause(c.Context), c.cause):
		return context.DeadlineExceeded
	}
	return cmp.Or(c.parent.Err(), context.Canceled)
}

// Left returns the remaining time, which is not positive once the timer has expired.
func (t *Timer) Left() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiters > 0 {
		return t.left
	}
	return t.left - time.Since(t.since)
}

// Stop stops the timer for good.
func (t *Timer) Stop() { t.pause(1) }

// Reset makes d the remaining time.
func (t *Timer) Reset(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.left, t.since = d, time.Now()
	if t.waiters == 0 {
		t.timer.Reset(d)
	}
}

// pause adds n to the number of waiters. The timer runs while there are none.
func (t *Timer) pause(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiters == 0 {
		t.timer.Stop()
		t.left -= time.Since(t.since)
	}
	if t.waiters += n; t.waiters == 0 {
		t.since = time.Now()
		t.timer.Reset(t.left)
	}
}

// Pause stops the timers of ctx until resume is called, if ctx has a limit.
func Pause(ctx context.Context) (resume func()) {
	if limiterOf(ctx) == nil {
		return func() {}
	}
	pauseAll(ctx, 1)
	return func() { pauseAll(ctx, -1) }
}

func pauseAll(ctx context.Context, n int) {
	for t := timerOf(ctx); t != nil; t = t.outer {
		if !t.countsLimit {
			t.pause(n)
		}
	}
}

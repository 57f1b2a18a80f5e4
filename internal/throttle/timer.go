package throttle

import (
	"context"
	"errors"
	"sync"
	"time"
)

type timerKey struct{}

// Timer is a timeout that does not count the time spent waiting for the limit.
type Timer struct {
	outer *Timer

	mu      sync.Mutex // guards what follows
	timer   *time.Timer
	left    time.Duration // at since
	since   time.Time
	waiters int
}

// WithTimer returns a context that ends with cause after d, not counting pauses. The caller cancels it.
func WithTimer(ctx context.Context, d time.Duration, cause error) (context.Context, *Timer, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	t := &Timer{timer: time.AfterFunc(d, func() { cancel(cause) }), left: d, since: time.Now()}
	t.outer, _ = ctx.Value(timerKey{}).(*Timer)
	return context.WithValue(ctx, timerKey{}, t), t, func() {
		t.pause(1)
		cancel(nil)
	}
}

// WithTimeout is context.WithTimeoutCause if ctx has no limit, and else like WithTimer.
func WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	if limiterOf(ctx) == nil {
		return context.WithTimeoutCause(ctx, d, cause)
	}
	ctx, _, cancel := WithTimer(ctx, d, cause)
	return timed{ctx}, cancel
}

// timed has the error of a context with a deadline.
type timed struct{ context.Context }

func (c timed) Err() error {
	if errors.Is(context.Cause(c.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return c.Context.Err()
}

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
	for t, _ := ctx.Value(timerKey{}).(*Timer); t != nil; t = t.outer {
		t.pause(n)
	}
}

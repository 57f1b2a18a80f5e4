// Package throttle limits the total rate of a run's transfers, and keeps the time that they wait
// for the limit out of their timeouts. The limit travels in a context.
package throttle

import (
	"bytes"
	"context"
	"io"
	"time"

	"golang.org/x/time/rate"

	"volant/internal/wait"
)

// Concurrent transfers take turns. A turn is 50 ms of the rate, within these bounds in bytes.
const minTurn, maxTurn = 1 << 10, 32 << 10

type limiterKey struct{}

// New returns a limiter of so many bytes per second, or nil for 0.
func New(bytesPerSecond int64) *rate.Limiter {
	if bytesPerSecond == 0 {
		return nil
	}
	return rate.NewLimiter(rate.Limit(bytesPerSecond), int(min(max(bytesPerSecond/20, minTurn), 1<<30)))
}

// With returns a context whose transfers l limits. l may be nil.
func With(ctx context.Context, l *rate.Limiter) context.Context {
	if l == nil {
		return ctx
	}
	return context.WithValue(ctx, limiterKey{}, l)
}

func limiterOf(ctx context.Context) *rate.Limiter {
	l, _ := ctx.Value(limiterKey{}).(*rate.Limiter)
	return l
}

// Turn is the number of bytes to transfer after one Wait, or 0 if ctx has no limit.
func Turn(ctx context.Context) int {
	if l := limiterOf(ctx); l != nil {
		return min(l.Burst(), maxTurn)
	}
	return 0
}

// Wait waits until n more bytes are within the limit. Its error is the context's cause.
func Wait(ctx context.Context, n int) error {
	defer Pause(ctx)()
	for turn := Turn(ctx); turn > 0 && n > 0; n -= turn {
		// WaitN would fail before a deadline has passed, which callers take for a broken connection.
		r := limiterOf(ctx).ReserveN(time.Now(), min(n, turn))
		if !wait.Sleep(ctx, r.Delay()) {
			r.Cancel()
			return context.Cause(ctx)
		}
	}
	return nil
}

// Reader returns r within the limit of ctx.
func Reader(ctx context.Context, r io.Reader) io.Reader {
	turn := Turn(ctx)
	if turn == 0 {
		return r
	}
	return readFunc(func(p []byte) (int, error) {
		n, err := r.Read(p[:min(len(p), turn)])
		if err := Wait(ctx, n); err != nil {
			return 0, err
		}
		return n, err
	})
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

// Writer returns w within the limit of ctx.
func Writer(ctx context.Context, w io.Writer) io.Writer {
	return writeFunc(func(p []byte) (int, error) {
		n, err := io.Copy(w, Reader(ctx, bytes.NewReader(p)))
		return int(n), err
	})
}

type writeFunc func([]byte) (int, error)

func (f writeFunc) Write(p []byte) (int, error) { return f(p) }

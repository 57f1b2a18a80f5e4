package fleet

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// finishTimeout bounds how long an interrupted run waits for a sub-task that must finish.
const finishTimeout = time.Hour

// untilFinished returns the context of a sub-task with Request.Finishing. If ctx is canceled after
// the sub-task was sent, the returned one lasts until release is called, or for finishTimeout.
func untilFinished(ctx context.Context, sent *atomic.Bool, notify func()) (_ context.Context, release func()) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}

	lasting, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { // ends with release
		if sent.Load() && errors.Is(context.Cause(ctx), context.Canceled) {
			notify()
			select {
			case <-lasting.Done():
			case <-time.After(finishTimeout):
			}
		}
		cancel(context.Cause(ctx))
	})

	return lasting, func() {
		stop()
		cancel(nil)
	}
}

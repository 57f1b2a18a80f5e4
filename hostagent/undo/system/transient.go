package system

import (
	"context"
	"time"
)

// startLimitInterval is how long systemd by default refuses to start a unit that keeps crashing.
const startLimitInterval = 10 * time.Second

// startTransient starts a transient unit. It waits for the limit on starts to pass, because
// reset-failed would make systemd forget the unit.
func startTransient(ctx context.Context, name string) error {
	began := time.Now()
	for {
		last := time.Since(began) > startLimitInterval
		err := act(ctx, control(name, "start")...)
		if err == nil {
			return staysUp(ctx, name)
		}
		if last {
			return err
		}

		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}

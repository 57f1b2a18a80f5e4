// Package wait provides two helpers for background loops: pausing, and waking another loop.
package wait

import (
	"context"
	"time"
)

// Sleep pauses for a duration. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Signal sends to a channel with a buffer of one, unless a signal is pending.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

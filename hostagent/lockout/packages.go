package lockout

import (
	"context"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/proc"
)

// packageWait is the part of a revert during which a sub-task still changes packages. Canceling it
// would leave them half installed.
type packageWait struct{ guard *guard }

// busy reports whether such a sub-task runs. One that was killed has left only its marker.
func (w packageWait) busy(ctx context.Context) bool {
	g := w.guard
	return gate.AwaitsPackages(g.file(gate.Private(g.Recipient))) && g.drain(ctx, 0) != nil
}

func (w packageWait) wait(ctx context.Context) {
	for left := proc.PackagesFinishWithin; left > 0 && w.busy(ctx); left -= time.Second {
		if w.guard.clock.sleep(ctx, time.Second) != nil {
			return
		}
	}
}

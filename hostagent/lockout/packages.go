package lockout

import (
	"context"
	"slices"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/proc"
	"volant/internal/filelock"
	"volant/wire"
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

// restoreAccess undoes what may have caused the lockout, and returns what it has restored. The rest
// of the revert repeats what fails. known says that before could be read.
func (w packageWait) restoreAccess(ctx context.Context, before *live, known bool) []wire.UndoItem {
	g := w.guard
	if unlock, err := filelock.Dir(g.path(gate.Root), 0); err == nil {
		defer unlock()
	}

	items := g.restorePermissions(false)
	for _, s := range g.stores() {
		s.accessOnly = true
		items = append(items, g.undo(ctx, []*store{s})...)
	}
	items = append(items, g.restorePermissions(true)...)

	if known {
		changed := g.marked()
		items = append(items, before.reload(ctx, g.restored(ctx, items), changed)...)
		items = append(items, before.restore(ctx, changed)...)
	}
	return slices.DeleteFunc(items, func(it wire.UndoItem) bool { return it.Status != wire.UndoRestored })
}

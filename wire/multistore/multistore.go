// Package multistore undoes a run in all undo stores of a host. Each user has a store that only that user's process
// may act on, so the controller or a lockout guard passes between them what each needs to know of the others.
package multistore

import (
	"cmp"
	"context"
	"slices"

	"volant/wire"
)

// Store is one user's undo store.
type Store struct {
	// Times is UndoReply.Times, without the changes that are not to be undone.
	Times []int64
	// Send completes a request with the run, the keys and the options, and has the store serve it. The items of
	// replies to wire.UndoPlan are not results. See also wire.UndoReply.Aborted.
	Send func(ctx context.Context, req wire.UndoRequest) (*wire.UndoReply, error)
}

// Undo has the stores agree on a plan. If one has a cause, all reply with wire.UndoReply.LeftAlone.
// Otherwise it restores their changes from the latest to the earliest,
// and has each finish and check its services. Then all commit, or all put the run's state back.
// After an error the undo stays open, and another one continues it.
func Undo(ctx context.Context, stores []Store) error {
	parts := stretches(stores)
	if len(parts) == 0 {
		return nil
	}
	if len(stores) == 1 {
		// One request does it all, because it may restore the sudoers file or the authorized key
		// that another request would need.
		_, err := stores[0].Send(ctx, wire.UndoRequest{Op: wire.UndoRestore, From: parts[0].from, To: parts[0].to, Planned: true, Finish: true, Stores: 1})
		return err
	}

	g, err := agree(ctx, stores)
	if err != nil {
		return err
	}

	if g.leftAlone {
		return g.preview(ctx)
	}

	// A store notes its services and restarts before another restores their files.
	if _, err := g.sendAll(ctx, wire.UndoPlan); err != nil {
		return err
	}
	for _, s := range parts {
		reply, err := g.send(ctx, wire.UndoRestore, s)
		if err != nil {
			return err
		}
		if reply.Broken {
			return g.putBack(ctx, parts)
		}
	}

	_, errFinish := g.sendAll(ctx, wire.UndoFinish)
	broken, errCheck := g.sendAll(ctx, wire.UndoCheck)
	if broken {
		return g.putBack(ctx, parts)
	}
	if err := cmp.Or(errFinish, errCheck); err != nil {
		return err
	}
	_, err = g.sendAll(ctx, wire.UndoCommit)
	return err
}

// PutBack puts the run's state back after a provisional Undo has ended. It changes nothing unless
// all stores can do that.
func PutBack(ctx context.Context, stores []Store) (err error) {
	for _, s := range stores {
		if _, err := s.Send(ctx, wire.UndoRequest{Op: wire.UndoReopen}); err != nil {
			return err
		}
	}

	g := &group{stores: stores, requests: []wire.UndoRequest{{Stores: 1}}}
	parts := []stretch{{}}
	if len(stores) != 1 {
		parts = stretches(stores)
		if g, err = agree(ctx, stores); err != nil {
			return err
		}
	}
	if _, err := g.sendAll(ctx, wire.UndoReopen); err != nil {
		return err
	}
	return g.putBack(ctx, parts)
}

// group is the stores of a host, once they have agreed.
type group struct {
	stores   []Store
	requests []wire.UndoRequest // what each knows of the others
	primary  int                // root's store if there is one; it checks the system's services
	// leftAlone says that a store has a cause that stops the host.
	leftAlone bool
}

// preview has each store say what an override would do.
func (g *group) preview(ctx context.Context) error {
	for i := range g.requests {
		g.requests[i].LeftAlone = true
		g.requests[i].Finish = true
	}
	_, err := g.sendAll(ctx, wire.UndoRestore)
	return err
}

func (g *group) send(ctx context.Context, op wire.UndoOp, s stretch) (*wire.UndoReply, error) {
	req := g.requests[s.store]
	req.Op = op
	req.Planned = true
	req.From = s.from
	req.To = s.to
	return g.stores[s.store].Send(ctx, req)
}

// sendAll asks every store, and returns the first error. The primary one comes last, since it may
// remove the users of the others.
func (g *group) sendAll(ctx context.Context, op wire.UndoOp) (broken bool, first error) {
	for n := range g.stores {
		reply, err := g.send(ctx, op, stretch{store: (g.primary + 1 + n) % len(g.stores)})
		first = cmp.Or(first, err)
		broken = broken || (err == nil && reply.Broken)
	}
	return broken, first
}

// putBack applies the changes again, from the earliest to the latest.
func (g *group) putBack(ctx context.Context, parts []stretch) error {
	for _, s := range slices.Backward(parts) {
		if _, err := g.send(ctx, wire.UndoPutBack, s); err != nil {
			return err
		}
	}
	_, err := g.sendAll(ctx, wire.UndoAbort)
	return err
}

// stretch is a sequence of changes of one store with none of another in between.
type stretch struct {
	store    int
	from, to int64
}

// stretches orders the changes of all stores, the latest first.
func stretches(stores []Store) []stretch {
	var all, out []stretch
	for i, s := range stores {
		for _, t := range s.Times {
			all = append(all, stretch{store: i, from: t, to: t})
		}
	}
	slices.SortStableFunc(all, func(a, b stretch) int { return cmp.Compare(b.to, a.to) })
	for _, s := range all {
		if n := len(out); n > 0 && out[n-1].store == s.store {
			out[n-1].from = s.from
		} else {
			out = append(out, s)
		}
	}
	return out
}

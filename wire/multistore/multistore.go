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
	// replies to wire.UndoPlan are not results.
	Send func(ctx context.Context, req wire.UndoRequest) (*wire.UndoReply, error)
}

// Undo has the stores agree on what stays, restores their changes from the latest to the earliest, and then finishes
// each. It stops at the first error.
func Undo(ctx context.Context, stores []Store) error {
	requests := make([]wire.UndoRequest, len(stores))
	if len(stores) > 1 {
		var err error
		if requests, err = agree(ctx, stores); err != nil {
			return err
		}
	}
	send := func(store int, op wire.UndoOp, s stretch, finish bool) error {
		req := requests[store]
		req.Op, req.Planned, req.From, req.To, req.Finish = op, true, s.from, s.to, finish
		_, err := stores[store].Send(ctx, req)
		return err
	}
	parts, finished := stretches(stores), -1
	for i := range stores {
		// A store notes which of its restarts are due before another restores their files.
		if len(stores) > 1 && (len(parts) == 0 || parts[0].store != i) {
			if err := send(i, wire.UndoPlan, stretch{}, false); err != nil {
				return err
			}
		}
	}
	for i, s := range parts {
		// The last request also finishes, because it may restore the sudoers file or the
		// authorized key that another request would need.
		if err := send(s.store, wire.UndoRestore, s, i == len(parts)-1); err != nil {
			return err
		}
		finished = s.store
	}
	for i := range stores {
		if i != finished {
			if err := send(i, wire.UndoFinish, stretch{}, false); err != nil {
				return err
			}
		}
	}
	return nil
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

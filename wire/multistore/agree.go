package multistore

import (
	"context"
	"errors"
	"slices"

	"volant/wire"
)

// maxRounds bounds the exchange. Each round but the last lets something stay that another store needs.
const maxRounds = 32

type key struct {
	kind wire.ChangeKind
	name string
}

func keyOf(c wire.Change) key { return key{c.Kind, c.Name} }

// verdict is what a store has said about a resource.
type verdict struct {
	wire.UndoItem
	from int
}

// agreement is what the stores know of each other.
type agreement struct {
	changes  [][]wire.Change // that each store may restore
	verdicts []verdict       // of resources that stay, or that need no restoring
	decided  map[key]bool
}

// agree asks the stores for their plans until none needs anything that another would restore.
func agree(ctx context.Context, stores []Store) (*group, error) {
	primary := 0
	a := &agreement{changes: make([][]wire.Change, len(stores)), decided: map[key]bool{}}
	plans := make([][]wire.UndoItem, len(stores))
	for i, s := range stores {
		reply, err := s.Send(ctx, wire.UndoRequest{Op: wire.UndoPlan})
		if err != nil {
			return nil, err
		}
		plans[i] = reply.Items
		if reply.UID == 0 && reply.Store != "" {
			primary = i
		}
	}
	a.begin(plans)
	for range maxRounds {
		requests, known := make([]wire.UndoRequest, len(stores)), len(a.verdicts)
		for i, s := range stores {
			requests[i] = a.request(i)
			requests[i].Stores = len(stores)
			requests[i].Secondary = i != primary
			reply, err := s.Send(ctx, requests[i])
			if err != nil {
				return nil, err
			}
			for _, it := range slices.Concat(reply.Items, reply.Needs) {
				if it.Status != wire.UndoRestored && it.Status != wire.UndoUnchanged && it.Change.Reversal != wire.ReversalNone {
					a.add(i, it)
				}
			}
		}
		if len(a.verdicts) == known {
			return &group{stores: stores, requests: requests, primary: primary}, nil
		}
	}
	return nil, errors.New("the undo stores of the host's users have no common plan")
}

// begin takes the plans that the stores made alone. Their conflicts may only be changes of another store.
func (a *agreement) begin(plans [][]wire.UndoItem) {
	pending := make([]map[key]bool, len(plans))
	for i, items := range plans {
		pending[i] = map[key]bool{}
		for _, it := range items {
			k := keyOf(it.Change)
			pending[i][k] = pending[i][k] || it.Status != wire.UndoUnchanged
		}
	}
	for i, items := range plans {
		for _, it := range items {
			// A store does not know the earlier states that another has of a resource, so after an undo it finds a conflict.
			done := slices.IndexFunc(pending, func(p map[key]bool) bool {
				open, changed := p[keyOf(it.Change)]
				return changed && !open
			})
			switch {
			case it.Status == wire.UndoConflict && done >= 0:
				a.add(done, wire.UndoItem{Change: it.Change, Status: wire.UndoUnchanged})
			case it.Status != wire.UndoUnchanged && it.Change.Reversal != wire.ReversalNone:
				a.changes[i] = append(a.changes[i], it.Change)
			}
		}
	}
}

func (a *agreement) add(from int, it wire.UndoItem) {
	if k := keyOf(it.Change); !a.decided[k] {
		a.decided[k] = true
		kept := wire.UndoItem{Change: wire.Change{Kind: k.kind, Name: k.name}, Status: it.Status, Reason: it.Reason, Harmless: it.Harmless}
		a.verdicts = append(a.verdicts, verdict{kept, from})
	}
}

// request tells a store what the others restore and what they keep.
func (a *agreement) request(store int) wire.UndoRequest {
	req := wire.UndoRequest{Op: wire.UndoPlan}
	for i, changes := range a.changes {
		for _, c := range changes {
			if i != store && !a.decided[keyOf(c)] && len(req.Previewed) < wire.MaxChanges {
				req.Previewed = append(req.Previewed, c)
			}
		}
	}
	for _, v := range a.verdicts {
		if v.from != store && len(req.Keep) < wire.MaxChanges {
			req.Keep = append(req.Keep, v.UndoItem)
		}
	}
	return req
}

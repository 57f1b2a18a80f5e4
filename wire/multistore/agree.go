package multistore

import (
	"context"
	"errors"
	"slices"

	"volant/wire"
)

// maxRounds bounds the exchange. In each round but the last, a store learns that something of
// another stays, such as a file in its new directory.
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
	// unhealthy is what the store that checks the services has found.
	unhealthy bool
}

// agree asks the stores for their plans until each knows what the others restore and leave.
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
		unhealthy, leftAlone := a.unhealthy, false
		for i, s := range stores {
			requests[i] = a.request(i)
			requests[i].Stores = len(stores)
			requests[i].Secondary = i != primary
			reply, err := s.Send(ctx, requests[i])
			if err != nil {
				return nil, err
			}
			leftAlone = leftAlone || reply.LeftAlone
			a.unhealthy = a.unhealthy || reply.Unhealthy
			for _, it := range reply.Items {
				stays := it.Status != wire.UndoRestored && it.Status != wire.UndoUnchanged
				if stays && (it.Change.Reversal != wire.ReversalNone || it.Cause != "") {
					a.add(i, it)
				}
			}
		}
		if len(a.verdicts) == known && a.unhealthy == unhealthy {
			return &group{stores: stores, requests: requests, primary: primary, leftAlone: leftAlone}, nil
		}
	}
	return nil, errors.New("the undo stores of the host's users have no common plan")
}

// begin takes the plans that the stores made alone. What has changed since may only have been
// changed by another store.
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
			// A store does not know the earlier states that another has of a resource, so after an
			// undo it finds a later change.
			done := slices.IndexFunc(pending, func(p map[key]bool) bool {
				open, changed := p[keyOf(it.Change)]
				return changed && !open
			})
			switch {
			case it.Cause == wire.CauseChangedSince && done >= 0:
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
		kept := wire.UndoItem{Change: wire.Change{Kind: k.kind, Name: k.name}, Status: it.Status, Reason: it.Reason, Harmless: it.Harmless, Cause: it.Cause, Detail: it.Detail}
		a.verdicts = append(a.verdicts, verdict{kept, from})
	}
}

// request tells a store what the others restore and what they keep.
func (a *agreement) request(store int) wire.UndoRequest {
	req := wire.UndoRequest{Op: wire.UndoPlan, Unhealthy: a.unhealthy}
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

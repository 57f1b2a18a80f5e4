package undo

import (
	"context"
	"maps"
	"slices"

	"volant/wire"
)

// maxComparisons bounds the chain of files on different hosts in which each keeps the next.
const maxComparisons = 5

// sharedValues is what the hosts have answered to wire.UndoCompare.
type sharedValues struct {
	known          map[string][]string // by host
	restored, kept map[string]bool
}

func (s *sharedValues) add(host string, v *wire.UndoValues) {
	if v == nil || len(v.Known) == 0 {
		return
	}
	s.known[host] = append(s.known[host], v.Known[:min(len(v.Known), wire.MaxUndoValues)]...)
	for _, digest := range v.Restored {
		s.restored[digest] = true
	}
	for _, digest := range v.Kept {
		s.kept[digest] = true
	}
}

// forHost leaves out the digests that a host lacks, from which it could guess others' passwords.
func (s *sharedValues) forHost(host string) *wire.UndoValues {
	if len(s.known[host]) == 0 {
		return nil
	}

	v := &wire.UndoValues{}
	for _, digest := range s.known[host] {
		if s.restored[digest] {
			v.Restored = append(v.Restored, digest)
		}
		if s.kept[digest] {
			v.Kept = append(v.Kept, digest)
		}
	}
	return v
}

// agreeOnPasswords lets a server and its clients end with the same password, although their files
// are in different stores.
func (u *undoing) agreeOnPasswords(ctx context.Context, names []string) {
	oneStore := len(names) == 1 && len(u.plan.hosts[names[0]].logins) <= 1
	if oneStore || u.opt.Credentials || u.plan.IsRevert() {
		return
	}
	if replaced := u.compareValues(ctx, names, false); len(replaced.known) == 0 {
		return
	}

	u.values = u.compareValues(ctx, names, true)
	clear(u.values.kept) // the clients did not know yet what the servers restore
	for range maxComparisons {
		before := u.values
		u.values = u.compareValues(ctx, slices.Sorted(maps.Keys(before.known)), true)
		if maps.Equal(before.kept, u.values.kept) {
			return
		}
	}
}

// compareValues sends wire.UndoCompare to each store. The undo itself reports the hosts that fail.
func (u *undoing) compareValues(ctx context.Context, names []string, planned bool) sharedValues {
	opt := *u.opt
	opt.Request.Check = true
	found := sharedValues{known: map[string][]string{}, restored: map[string]bool{}, kept: map[string]bool{}}
	u.visit(ctx, &opt, [][]string{names}, func(ctx context.Context, h *hostUndo) error {
		for _, s := range h.stores {
			reply, err := h.send(ctx, s, wire.UndoRequest{Op: wire.UndoCompare, Planned: planned, Stores: len(h.stores)})
			if err != nil {
				return err
			}
			u.mu.Lock()
			found.add(h.name, reply.Values)
			u.mu.Unlock()
		}
		return nil
	})
	return found
}

package inventory

import (
	"maps"

	"volant/controller/project/usererr"
)

// Peek returns the hosts that patterns select now, or none on an error. It does not warn of
// patterns without a match, since groups and hosts may yet be added; a later Select still does.
// Like the methods that change the inventory, it is for one goroutine at a time.
func (inv *Inventory) Peek(patterns ...string) []*Host {
	inv.mu.Lock()
	sink, known := inv.opt.Sink, maps.Clone(inv.patterns)
	inv.mu.Unlock()
	inv.opt.Sink = usererr.Discard
	defer func() {
		inv.mu.Lock()
		inv.opt.Sink, inv.patterns = sink, known
		inv.mu.Unlock()
	}()
	hosts, err := inv.Select(patterns...)
	if err != nil {
		return nil
	}
	return hosts
}

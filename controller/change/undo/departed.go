package undo

import (
	"slices"

	"volant/controller/inventory"
	"volant/controller/record"
)

// findDeparted notes the hosts that have departed. It follows selectHosts. An inventory that could
// not be read whole, or has no host at all, is no evidence of a departure.
func (u *undoing) findDeparted(inv *inventory.Inventory) {
	u.departed = map[string]bool{}
	for _, name := range u.opt.Departed {
		u.departed[name] = true
	}

	hasHosts := slices.ContainsFunc(inv.Hosts(), func(h *inventory.Host) bool { return !u.added[h.Name] })
	if !u.opt.OwnInventory || len(inv.Unread) > 0 || !hasHosts {
		return
	}
	for name, added := range u.added {
		if added && u.plan.hosts[name].listed && record.IsManaged(name) {
			u.departed[name] = true
		}
	}
}

// departure returns the result of a host that has departed, or nil.
func (u *undoing) departure(host string) *record.Undone {
	if !u.departed[host] {
		return nil
	}
	reason := "the host has left, or its name now belongs to another machine"
	if u.added[host] {
		reason = "the host has left the inventory"
	}
	return &record.Undone{Run: u.plan.ID, Host: host, State: record.HostDeparted, Reason: reason}
}

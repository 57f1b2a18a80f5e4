package undo

import (
	"errors"
	"fmt"
	"slices"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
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

// absence returns the error of a host that the inventory lacks. unread are the sources that could
// not be read, any of which may have the host.
func absence(unread []string) error {
	if len(unread) > 0 {
		return fmt.Errorf("the inventory source %s is missing or cannot be read; pass one that has the host with -i", unread[0])
	}
	return errors.New("the host has left the inventory; pass an inventory that has it with -i")
}

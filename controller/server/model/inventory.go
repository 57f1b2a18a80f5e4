package model

import "time"

// Inventory is the hosts of a job's inventory that are within its limit. It has no variables but Addresses.
type Inventory struct {
	Hosts   []InventoryHost // sorted by name; shared, so do not modify them
	Error   string          // why the hosts are unknown
	Listed  time.Time       // zero until there are Hosts or an Error
	Pending bool            // it is being listed, or compared with the project
	// Addresses has the addresses of all hosts of the inventory, for a job with alerts. It is
	// shared.
	Addresses map[string]string
}

// InventoryHost is a host with its groups, including their parents.
type InventoryHost struct {
	Name   string
	Groups []string
}

// Groups returns the number of hosts in each group.
func (i Inventory) Groups() map[string]int {
	sizes := map[string]int{}
	for _, h := range i.Hosts {
		for _, g := range h.Groups {
			sizes[g]++
		}
	}
	return sizes
}

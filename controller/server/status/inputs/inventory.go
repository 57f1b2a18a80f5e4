package inputs

import (
	"maps"
	"slices"
	"strings"

	"volant/controller/project/reads"
	"volant/controller/report/record"
)

// allHosts is the group that records and listings leave out.
const allHosts = "all"

// Inventory is the hosts, groups and digests of variables that inventory sources define.
type Inventory struct {
	groups  map[string][]string          // sorted, by host; it has every host
	members map[string][]string          // sorted, by group
	values  map[string]map[string]string // by variable and host; it has every variable that is known
}

// NewInventory returns the inventory of a listing that was asked for some variables.
func NewInventory(l record.Listing, variables []string) *Inventory {
	inv := &Inventory{
		groups:  make(map[string][]string, len(l.Hosts)),
		members: map[string][]string{allHosts: slices.Sorted(slices.Values(l.Hosts))},
		values:  map[string]map[string]string{},
	}
	for _, host := range l.Hosts {
		inv.groups[host] = nil
	}

	for _, group := range slices.Sorted(maps.Keys(l.Groups)) {
		members := namesOf(l.Groups[group], l.Hosts)
		slices.Sort(members)
		inv.members[group] = members
		for _, host := range members {
			inv.groups[host] = append(inv.groups[host], group)
		}
	}

	for _, name := range append([]string{record.AddressVariable}, variables...) {
		var byHost map[string]string
		for digest, hosts := range l.Values[name] {
			if byHost == nil {
				byHost = map[string]string{}
			}
			for _, host := range namesOf(hosts, l.Hosts) {
				byHost[host] = digest
			}
		}
		inv.values[name] = byHost
	}
	return inv
}

// namesOf returns the hosts that ranges select.
func namesOf(ranges string, hosts []string) (names []string) {
	for _, i := range record.Numbers(ranges, len(hosts)) {
		names = append(names, hosts[i])
	}
	return names
}

// Hosts returns all hosts, sorted. The caller must not modify them.
func (inv *Inventory) Hosts() []string { return inv.members[allHosts] }

// Has reports whether a host is in the inventory.
func (inv *Inventory) Has(host string) bool {
	_, ok := inv.groups[host]
	return ok
}

// Groups returns the sorted groups of a host, without all. The caller must not modify them.
func (inv *Inventory) Groups(host string) []string { return inv.groups[host] }

// GroupsWithin returns the sorted groups that have members, all of them among some sorted hosts.
func (inv *Inventory) GroupsWithin(hosts []string) (groups []string) {
	isOther := func(host string) bool { return !contains(hosts, host) }
	for group, members := range inv.members {
		if len(members) > 0 && !slices.ContainsFunc(members, isOther) {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}

// Differs reports whether two inventories differ in more than their order.
func (inv *Inventory) Differs(other *Inventory) bool {
	return len(inv.groups) != len(other.groups) || inv.contradicts(other)
}

// contradicts reports whether other lacks a host, or gives it other groups or values.
func (inv *Inventory) contradicts(other *Inventory) bool {
	for host, groups := range inv.groups {
		if !other.Has(host) || !slices.Equal(groups, other.groups[host]) {
			return true
		}
	}
	for name, values := range inv.values {
		others, known := other.values[name]
		if !known || strings.HasPrefix(name, reads.OrderPrefix) || len(values)+len(others) == 0 {
			continue
		}
		if slices.ContainsFunc(inv.Hosts(), func(host string) bool { return values[host] != others[host] }) {
			return true
		}
	}
	return false
}

func (inv *Inventory) inGroup(group, host string) bool { return contains(inv.members[group], host) }

func contains(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

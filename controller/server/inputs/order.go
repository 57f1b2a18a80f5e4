package inputs

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"volant/controller/reads"
	"volant/controller/record"
)

// compareOrder adds a change for the readers of a variable with reads.OrderPrefix. It only compares
// the hosts that tasks see in the group at both times, since the others change its members.
func (c *Comparison) compareOrder(name string) {
	was := c.inventory.values[name]
	now := c.now.Inventory.values[name]
	var stayed []string
	for host := range was {
		if now[host] != "" && !contains(c.hidden, host) && !contains(c.now.Hidden, host) {
			stayed = append(stayed, host)
		}
	}

	slices.SortFunc(stayed, byPosition(was))
	if slices.IsSortedFunc(stayed, byPosition(now)) {
		return
	}

	group := strings.TrimPrefix(name, reads.OrderPrefix)
	change := Change{input: input{kind: groupOrder, name: name}, Cause: "group " + group + " has another order"}
	for _, host := range c.variables[name] {
		c.add(host, change)
	}
}

// byPosition returns a function that compares hosts by their positions, which are decimal numbers.
func byPosition(positions map[string]string) func(a, b string) int {
	number := func(host string) int {
		n, _ := strconv.Atoi(positions[host]) // a run wrote it
		return n
	}
	return func(a, b string) int { return cmp.Compare(number(a), number(b)) }
}

// orderedHosts returns the members of the groups whose order is among the values.
func orderedHosts(values record.Values, all []string) (hosts []string) {
	for name, positions := range values {
		if strings.HasPrefix(name, reads.OrderPrefix) {
			for _, ranges := range positions {
				hosts = append(hosts, namesOf(ranges, all)...)
			}
		}
	}
	return hosts
}

// OnlyReorders reports whether there are changes, and all of them are of the order of groups.
func OnlyReorders(changes []Change) bool {
	isOther := func(c Change) bool { return c.input.kind != groupOrder }
	return len(changes) > 0 && !slices.ContainsFunc(changes, isOther)
}

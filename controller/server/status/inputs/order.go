package inputs

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/controller/project/reads"
	"volant/controller/report/record"
	"volant/controller/server/model"
)

// compareOrder adds a change for the readers of a variable with reads.OrderPrefix.
func (c *Comparison) compareOrder(name string) {
	if !c.isReordered(inOrder(c.inventory.values[name], c.hidden), c.now.Inventory.values[name]) {
		return
	}

	change := orderChange(name)
	for _, host := range c.variables[name] {
		c.add(host, change)
	}
}

func orderChange(name string) Change {
	group := strings.TrimPrefix(name, reads.OrderPrefix)
	return Change{input: input{kind: groupOrder, name: name}, InputChange: model.InputChange{Kind: model.InputOrder, Name: group}}
}

// inOrder returns the hosts that have positions, without some sorted ones.
func inOrder(positions map[string]string, hidden []string) []string {
	hosts := slices.SortedFunc(maps.Keys(positions), byPosition(positions))
	return slices.DeleteFunc(hosts, func(host string) bool { return contains(hidden, host) })
}

// isReordered reports whether present positions give hosts another order. It only compares those
// that tasks still see in the group, since the others change its members.
func (c *Comparison) isReordered(was []string, now map[string]string) bool {
	isGone := func(host string) bool { return now[host] == "" || contains(c.now.Hidden, host) }
	return !slices.IsSortedFunc(slices.DeleteFunc(slices.Clone(was), isGone), byPosition(now))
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

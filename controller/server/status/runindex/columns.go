package runindex

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Column is a group of hosts in a grid.
type Column struct {
	Name  string
	Hosts []string
}

// maxColumns is how many groups are named.
const maxColumns = 12

// Arrange puts each host into its largest group, ignoring groups that contain nearly all hosts. groups has the
// members of each group, which may include other hosts.
func Arrange(hosts []string, groups map[string][]string) []*Column {
	hosts = slices.Compact(slices.SortedFunc(slices.Values(hosts), CompareNames))
	positions := make(map[string]int, len(hosts))
	for i, host := range hosts {
		positions[host] = i
	}
	position := func(host string) (int, bool) {
		i, has := positions[host]
		return i, has
	}
	columns, _ := arrange(hosts, membersAmong(groups, position))
	return columns
}

// membersAmong returns the positions of the members of each group. Some members may have none.
func membersAmong[Host any](groups map[string][]Host, position func(Host) (int, bool)) map[string][]int {
	members := map[string][]int{}
	for name, hosts := range groups {
		own := make([]int, 0, len(hosts))
		for _, host := range hosts {
			if i, has := position(host); has {
				own = append(own, i)
			}
		}
		if len(own) > 0 {
			members[name] = own
		}
	}
	return members
}

// arrange is Arrange for sorted hosts, and for groups that have positions among those. It also
// returns the place of each host in all columns together.
func arrange(hosts []string, members map[string][]int) (columns []*Column, places []int) {
	order := slices.SortedFunc(maps.Keys(members), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(members[b]), len(members[a])), strings.Compare(a, b))
	})
	columns, places = []*Column{}, make([]int, len(hosts))
	placed, count := make([]bool, len(hosts)), 0
	add := func(name string, positions []int) {
		c := &Column{Name: name}
		for _, i := range positions {
			if !placed[i] {
				placed[i], places[i], c.Hosts = true, count, append(c.Hosts, hosts[i])
				count++
			}
		}
		if len(c.Hosts) > 0 {
			columns = append(columns, c)
		}
	}

	for _, name := range order {
		hasNearlyAll := 10*len(members[name]) > 9*len(hosts) && len(order) > 1
		if !hasNearlyAll && len(columns) < maxColumns {
			slices.Sort(members[name])
			add(name, members[name])
		}
	}
	all := make([]int, len(hosts))
	for i := range all {
		all[i] = i
	}
	if len(columns) > 0 {
		add("others", all)
	} else {
		add("", all)
	}
	return columns, places
}

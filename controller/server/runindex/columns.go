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
	left := setOf(hosts)
	members := map[string][]string{}
	for name, all := range groups {
		for _, h := range all {
			if left[h] {
				members[name] = append(members[name], h)
			}
		}
	}
	order := slices.SortedFunc(maps.Keys(members), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(members[b]), len(members[a])), strings.Compare(a, b))
	})
	out := []*Column{}
	for _, name := range order {
		if 10*len(members[name]) > 9*len(hosts) && len(order) > 1 || len(out) == maxColumns {
			continue
		}
		c := &Column{Name: name}
		for _, h := range members[name] {
			if left[h] {
				delete(left, h)
				c.Hosts = append(c.Hosts, h)
			}
		}
		if len(c.Hosts) > 0 {
			out = append(out, c)
		}
	}
	if len(left) > 0 {
		c := &Column{Hosts: slices.Collect(maps.Keys(left))}
		if len(out) > 0 {
			c.Name = "others"
		}
		out = append(out, c)
	}
	for _, c := range out {
		slices.SortFunc(c.Hosts, CompareNames)
	}
	return out
}

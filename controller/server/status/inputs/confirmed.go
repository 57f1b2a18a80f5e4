package inputs

import (
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// confirmedValues has the values of a run for Earlier.Confirmed, whether or not it has read them.
type confirmedValues struct {
	State
	shared map[heldValue]string // of the inputs that are about other hosts
}

func newConfirmedValues(r *record.Report) *confirmedValues {
	c := &confirmedValues{State: StateOf(r), shared: map[heldValue]string{}}
	listing := record.Listing{Hosts: r.Hosts.Hosts, Groups: r.Groups, Values: readsOf(r).Values}
	c.Inventory = NewInventory(listing, slices.Collect(maps.Keys(listing.Values)))
	return c
}

// valueOf returns what replaces a value that a host has got earlier.
func (c *confirmedValues) valueOf(host string, v heldValue) string {
	if value, known := c.shared[v]; known {
		return value
	}

	digests := c.Inventory.values[v.input.name]
	var lines []string
	switch v.input.kind {
	case secretInput:
		return c.Secrets[v.input.use.secret]
	case groupMembers:
		lines = model.Without(c.Inventory.members[v.input.name], c.Hidden)
	case groupOrder:
		lines = inOrder(digests, c.Hidden)
	case peerVariable:
		for line := range strings.SplitSeq(v.value, "\n") {
			_, peer, _ := strings.Cut(line, " ")
			lines = append(lines, digests[peer]+" "+peer)
		}
	default:
		return digests[host]
	}
	c.shared[v] = strings.Join(lines, "\n")
	return c.shared[v]
}

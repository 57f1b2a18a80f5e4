package inputs

import (
	"slices"
	"strings"

	"volant/controller/server/model"
)

// compareUnread adds the changes of the values that the run has taken over from handlers.
func (c *Comparison) compareUnread() {
	shared := map[heldValue]Change{}
	for host, held := range c.unread {
		for _, v := range held {
			var change Change
			switch {
			case v.input.kind == secretInput, v.input.kind == ownVariable:
				if digest, known := c.presentValue(host, v.input); known && digest != v.value {
					change = ownChange(v.input)
				}
			case c.now.Inventory == nil:
			case contains(c.now.Hidden, host): // it would miss itself in its groups
			default:
				var known bool
				if change, known = shared[v]; !known {
					change = c.changeOfOthers(v)
					shared[v] = change
				}
			}

			if change.Kind != "" {
				change.input, change.Unread = v.input, true
				c.add(host, change)
			}
		}
	}
}

// presentValue returns the digest of a secret or of a host's own variable.
func (c *Comparison) presentValue(host string, in input) (digest string, known bool) {
	if in.kind == secretInput {
		if digest, known = c.now.Secrets[in.use.secret]; !known { // the run has the latest value
			digest, known = c.secrets[in.use]
		}
		return digest, known
	}

	if c.now.Inventory == nil || !c.now.Inventory.Has(host) {
		return "", false
	}
	byHost, known := c.now.Inventory.values[in.name]
	return byHost[host], known
}

// changeOfOthers returns the change of a held value about other hosts, or zero.
func (c *Comparison) changeOfOthers(v heldValue) Change {
	name := v.input.name
	lines := strings.FieldsFunc(v.value, func(r rune) bool { return r == '\n' })
	now, known := c.now.Inventory.values[name]

	switch {
	case v.input.kind == groupMembers:
		gained, lost := difference(lines, model.Without(c.now.Inventory.members[name], c.now.Hidden))
		if len(gained)+len(lost) > 0 {
			return c.membersChange(name, gained, lost)
		}
	case v.input.kind == groupOrder:
		if c.isReordered(lines, now) {
			return orderChange(name)
		}
	case known:
		i := slices.IndexFunc(lines, func(line string) bool {
			digest, peer, _ := strings.Cut(line, " ")
			return c.now.Inventory.Has(peer) && now[peer] != digest
		})
		if i >= 0 {
			_, peer, _ := strings.Cut(lines[i], " ")
			return c.peerChange(name, peer)
		}
	}
	return Change{}
}

// SplitUnread separates the changes with Change.Unread from the others.
func SplitUnread(changes []Change) (others, unread []Change) {
	for _, change := range changes {
		if change.Unread {
			unread = append(unread, change)
		} else {
			others = append(others, change)
		}
	}
	return others, unread
}

package inventory

import "slices"

// visibility is what tasks do not see of the inventory.
type visibility struct {
	hosts  []string        // in the order of the inventory
	groups map[string]bool // that have some of them
}

// Hide leaves the hosts that hide accepts out of what tasks see: GroupsVar, VisibleHosts and
// MatchVisible. That never applies to hosts that tasks add.
func (inv *Inventory) Hide(hide func(name string) bool) {
	inv.hide = hide
	inv.forget()
}

// Reveal exempts hosts from Hide.
func (inv *Inventory) Reveal(names []string) {
	if inv.revealed == nil {
		inv.revealed = map[string]bool{}
	}
	for _, name := range names {
		inv.revealed[name] = true
	}
	inv.forget()
}

// Hidden reports whether tasks do not see a host.
func (inv *Inventory) Hidden(name string) bool {
	h := inv.hosts[name]
	return inv.hide != nil && h != nil && !h.added && !h.Implicit && !inv.revealed[name] && inv.hide(name)
}

// visible returns the hosts that are not hidden. The result may be hosts itself.
func (inv *Inventory) visible(hosts []*Host) []*Host {
	if inv.hide == nil {
		return hosts
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(h *Host) bool { return inv.Hidden(h.Name) })
}

// VisibleHosts is Hosts without the hidden ones.
func (inv *Inventory) VisibleHosts() []*Host { return inv.visible(inv.order) }

// MatchVisible is Match in an inventory without the hidden hosts.
func (inv *Inventory) MatchVisible(patterns ...string) ([]*Host, error) {
	hosts, err := inv.evaluate(SplitPatterns(patterns...), inv.hide != nil)
	return inv.visible(hosts), err
}

// HiddenHosts returns the names of the hidden hosts. The slice must not be changed.
func (inv *Inventory) HiddenHosts() []string { return inv.currentVisibility().hosts }

// HasHidden reports whether a group has hidden hosts.
func (inv *Inventory) HasHidden(group string) bool { return inv.currentVisibility().groups[group] }

func (inv *Inventory) currentVisibility() visibility {
	if inv.hide == nil {
		return visibility{}
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.visibility == nil {
		v := &visibility{groups: map[string]bool{}}
		for _, h := range inv.order {
			if !inv.Hidden(h.Name) {
				continue
			}
			v.hosts = append(v.hosts, h.Name)
			for _, g := range h.Groups {
				v.groups[g.Name] = true
			}
		}
		inv.visibility = v
	}
	return *inv.visibility
}

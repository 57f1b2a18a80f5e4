package inventory

import "volant/controller/project/usererr"

// maxSearches bounds how often the inventory is searched for a similar name. A limit may list
// thousands of hosts that no longer exist.
const maxSearches = 50

// suggest suggests a group or a visible host for a name that is neither.
func (inv *Inventory) suggest(name string) usererr.Suggestion {
	if inv.opt.Sink == usererr.Discard || inv.searches.Add(1) > maxSearches {
		return usererr.Suggestion{}
	}
	known := make([]string, 0, len(inv.gorder)+len(inv.order)+1)
	known = append(known, "localhost")
	for _, g := range inv.gorder {
		known = append(known, g.Name)
	}
	for _, h := range inv.VisibleHosts() {
		known = append(known, h.Name)
	}
	return usererr.Suggest(name, known)
}

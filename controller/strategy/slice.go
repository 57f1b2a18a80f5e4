package strategy

import (
	"volant/controller/inventory"
	"volant/controller/lang/playbook"
)

// spansSlices reports whether other slices may run a play too. selected are its hosts in this run.
// A play whose hosts are all here, such as one on localhost, runs its run_once tasks once anyway.
func (r *Runner) spansSlices(v *playbook.Values, selected []string) bool {
	if !r.opt.Slice {
		return false
	}
	// A group that tasks have filled has only this slice's hosts, although other slices fill it too.
	if r.tasksChangedInventory.Load() {
		return true
	}
	var matched []*inventory.Host
	r.opt.Store.Inventory(func(inv *inventory.Inventory) {
		matched, _ = inv.Match(v.Hosts...) // selecting them has reported the error
	})
	return len(matched) > len(selected)
}

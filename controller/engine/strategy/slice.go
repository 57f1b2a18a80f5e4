package strategy

import (
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
)

// spansRuns reports whether the job has hosts of a play outside this slice or partial run.
// selected are those in this run.
// A play whose hosts are all here, such as one on localhost, runs its run_once tasks once anyway.
func (r *Runner) spansRuns(v *playbook.Values, selected []string) bool {
	if !r.opt.Slice && r.opt.Partial == "" {
		return false
	}
	// A group that tasks have filled has only this run's hosts, although other runs fill it too.
	if r.tasksChangedInventory.Load() {
		return true
	}
	var matched []*inventory.Host
	r.opt.Store.Inventory(func(inv *inventory.Inventory) {
		matched, _ = inv.Match(v.Hosts...) // selecting them has reported the error
		matched = withinLimit(inv, matched, r.opt.JobLimit)
	})
	return len(matched) > len(selected)
}

// withinLimit returns the hosts that a limit selects, or all of them if it needs a file to tell.
func withinLimit(inv *inventory.Inventory, hosts []*inventory.Host, limit string) []*inventory.Host {
	if limit == "" || strings.Contains(limit, "@") {
		return hosts
	}
	limited, err := inv.Match(limit)
	if err != nil {
		return hosts
	}
	within := make(map[string]bool, len(limited))
	for _, h := range limited {
		within[h.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(h *inventory.Host) bool { return !within[h.Name] })
}

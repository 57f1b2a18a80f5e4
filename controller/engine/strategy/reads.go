package strategy

import (
	"slices"

	"volant/controller/engine/task"
	"volant/controller/project/inventory"
)

// shareReads makes the reads of a host count for the whole batch, after a task that it ran for all.
func (b *batch) shareReads(h *host) {
	tracker := b.runner.opt.Store.Tracker()
	if tracker == nil {
		return
	}
	origin := tracker.Host(h.name)
	for _, other := range b.hosts {
		tracker.Host(other.name).DependOn(origin)
	}
}

// joinReads makes what has been read for the play as a whole count for the hosts of the batch,
// and reports its handlers.
func (b *batch) joinReads() {
	store := b.runner.opt.Store
	if store.Tracker() == nil {
		return
	}
	var names []string
	for _, h := range slices.Concat(b.members, b.hosts) {
		names = append(names, h.name)
	}
	store.Tracker().Join(store.PlayReads(b.play), names)
	for _, handler := range b.plan.Handlers {
		task.DefineHandler(store.Tracker(), handler)
	}
}

// reveal lets tasks see the hosts of a play whose pattern was not known before the run.
func (r *Runner) reveal(hosts []string) {
	var hidden bool
	r.opt.Store.Inventory(func(inv *inventory.Inventory) { hidden = slices.ContainsFunc(hosts, inv.Hidden) })
	if hidden {
		r.opt.Store.Change(func(inv *inventory.Inventory) { inv.Reveal(hosts) })
	}
}

package plan

import (
	"slices"

	"volant/controller/project/lang/compile"
)

// A task with run_once runs on the first host that reaches it. If the plan cannot tell which one
// that is, it also lists the task for the other candidates: the standbys of the expected host.
//
// A handler with run_once runs in each wave that notifies it, so all its other hosts are standbys.

// CaveatStandby is that of a task with run_once on a standby.
const CaveatStandby = "has run_once, and runs here only if no earlier host reaches it"

// Standbys returns those of the later hosts that may run an item with run_once at apply, although
// the item's host is the first to reach it in the plan.
func (c *Collector) Standbys(it *Item, step *compile.Step, later []string) map[string]bool {
	standbys := map[string]bool{}
	mayBeFirst := c.mayMiss(it, step)
	for _, name := range later {
		other := &Item{Identity: it.Identity, Host: name}
		if it.Task.Handler || mayBeFirst || c.inUnknownLoop(other) {
			standbys[name] = true
		}
		mayBeFirst = mayBeFirst && c.mayMiss(other, step)
	}
	return standbys
}

// mayMiss reports whether an item's host may continue at apply without reaching the item.
func (c *Collector) mayMiss(it *Item, step *compile.Step) bool {
	return c.Around(it).Level > Certain || c.mayBeRescuedBefore(it.Host, step)
}

// mayBeRescuedBefore reports whether a failure at apply may take a host past a step, to the rescue
// section of a block around it.
func (c *Collector) mayBeRescuedBefore(host string, step *compile.Step) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(host)
	for span, part := range enclosing(step) {
		if part == compile.InBlock && span.HasRescue() && h.blocks[span.Block] != nil {
			return true
		}
	}
	return false
}

// inUnknownLoop reports whether an include around an item may have other loop items at apply.
// Hosts with different items run the included tasks separately.
func (c *Collector) inUnknownLoop(it *Item) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(it.Host)
	return slices.ContainsFunc(it.Within, func(id string) bool { return h.unknownLoops[id] })
}

// StandbyFor returns the host that the plan expects to run an item, if the item's own host is only
// a standby. h may be nil.
func (h *Hold) StandbyFor(it *Item) string {
	if h == nil {
		return ""
	}
	return standbyFor(h.bindings[it.Host][it.ID])
}

func standbyFor(bindings []*Binding) (host string) {
	for _, b := range bindings {
		if b.StandbyFor == "" {
			return ""
		}
		host = b.StandbyFor
	}
	return host
}

// leavesToOtherWave reports whether a standby skips an item. Unless that is a handler, it may act
// only in the wave of the expected host, or each wave would repeat the task.
func (h *Hold) leavesToOtherWave(it *Item) bool {
	own := h.bindings[it.Host][it.ID]
	expected := standbyFor(own)
	hasWork := slices.ContainsFunc(own, func(b *Binding) bool { return !b.ReadsOnly && !b.Converged })
	return expected != "" && !it.Task.Handler && hasWork && !h.Covers(expected)
}

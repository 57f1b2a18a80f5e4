package task

import (
	"slices"

	"volant/controller/change/plan"
	"volant/controller/engine/updatecheck"
	"volant/controller/link/fleet"
	"volant/controller/report/events"
	"volant/internal/transaction"
)

// noteUpgrades tells the collector which changes of a new plan upgrade a package.
func (p *packageTask) noteUpgrades(changes []transaction.Change) {
	opt := &p.host.runner.opt
	if opt.Updates != nil && opt.Hold == nil && p.args.Upgrades() {
		addsOrRemoves := func(c transaction.Change) bool { return c.Old == "" || c.New == "" }
		opt.Updates.Upgradable(p.host.targetName(), slices.DeleteFunc(slices.Clone(changes), addsOrRemoves))
	}
}

// noteReached tells the collector how an item whose action ran has reached its own host.
func noteReached(it *item, collector *updatecheck.Collector, status events.Status) {
	if it.targetName() != it.Host {
		return
	}
	if status == events.Unreachable {
		collector.Lost(it.Host)
		return
	}

	h := it.host
	link, isLink := h.transport.(fleet.Link)
	if isLink && !h.agentless && h.target != nil && !h.target.Local {
		collector.Reached(it.Host, link, h.target.Become)
	}
}

// noteNotEvaluated tells the collector if a skipped item would have refreshed the package lists.
func noteNotEvaluated(it *item) {
	if collector := it.runner.opt.Updates; collector != nil && plan.MayRefreshLists(it.Edits.ArgsOf(it.Task)) {
		collector.RefreshSkipped(it.targetName())
	}
}

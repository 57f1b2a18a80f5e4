package undo

import (
	"path"
	"slices"

	"volant/controller/change"
	"volant/controller/record"
	"volant/wire"
)

// AddLaterCommands notes what the later runs in dir did with unknown effects. A release and its
// migration are often separate runs.
func (p *Plan) AddLaterCommands(dir record.Dir) {
	for run, hosts := range inEffect(dir, p.ID) {
		for _, host := range hosts {
			if h := p.hosts[host.name]; h != nil && run.Command != Command {
				h.addLater(run.ID, host)
			}
		}
	}
}

func (h *hostPlan) addLater(run string, later *hostPlan) {
	if later.hasUnknownEffects() {
		h.laterRun = run
		h.removedLater = append(h.removedLater, later.removedNames()...)
	}
}

// laterMigration returns why the host is mixed if the undo brings an old release back, or "".
func (h *hostPlan) laterMigration() string {
	isRelease := func(c wire.Change) bool {
		switched := c.Kind == wire.ChangeFile && path.Base(c.Name) == "current" && c.Before != ""
		return switched || c.Kind == wire.ChangeCheckout
	}
	deploys := func(s change.Step) bool { return slices.ContainsFunc(s.Changes, isRelease) }
	if h.laterRun == "" || !slices.ContainsFunc(h.steps, deploys) {
		return ""
	}
	return "a command of the later run " + h.laterRun + " may have migrated data that the old release cannot read"
}

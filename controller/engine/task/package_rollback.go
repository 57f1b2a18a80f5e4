package task

import (
	"path"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/transaction"
)

// forbidsUpgrades reports whether the task upgrades packages in a rollback.
func (p *packageTask) forbidsUpgrades() bool {
	return p.shared.Handover != nil && p.shared.Handover.NoUpgrades && p.args.Upgrades()
}

// forbiddenUpgrades returns the changes that versions.Handover.NoUpgrades rules out.
func (p *packageTask) forbiddenUpgrades(changes, known []transaction.Change) []transaction.Change {
	if !p.forbidsUpgrades() {
		return nil
	}
	return slices.DeleteFunc(p.shareable(changes), func(c transaction.Change) bool {
		isKnown := slices.ContainsFunc(known, func(k transaction.Change) bool { return k.Name == c.Name && k.New == c.New })
		isRequired := c.Old == "" && p.args.State() == "latest" && !slices.Contains(p.args.Names(), "*")
		return c.New == "" || isKnown || isRequired
	})
}

// reduceToMissing gives the task the state present if its changes install a package that it names,
// and reports whether it has. Skipping such a task would leave the package missing.
func (p *packageTask) reduceToMissing(changes []transaction.Change) bool {
	names := p.args.Names()
	installsNamed := slices.ContainsFunc(changes, func(c transaction.Change) bool {
		rpmName := strings.TrimSuffix(c.Name, path.Ext(c.Name))
		return c.Old == "" && (slices.Contains(names, c.Name) || slices.Contains(names, rpmName))
	})
	if !installsNamed || p.args.State() != "latest" || p.args.Enabled("only_upgrade", "update_only") {
		return false
	}

	p.args.Dict = p.args.Clone()
	p.args.Set("state", "present")
	p.request = new(*p.request)
	p.request.Task.Args.Dict = p.args.Dict
	return true
}

// skipUpgrade warns of a task that a rollback leaves out, and returns its result.
func (p *packageTask) skipUpgrade(versions string) actions.Result {
	msg := "The task is left out, because a rollback does not install untested versions: " + versions + "."
	p.host.warn(events.Warning{Msg: msg})
	return value.DictOf("changed", false, "skipped", true, "msg", msg)
}

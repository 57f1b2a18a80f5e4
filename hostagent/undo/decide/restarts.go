package decide

import (
	"slices"
	"strings"

	"volant/wire"
)

// Manager is the name of the reload that makes systemd read its unit files.
const Manager = "systemd"

// decideRestarts repeats the restarts that restored files need, and no others.
func (d *decision) decideRestarts() {
	for i, r := range d.Restarts {
		why := d.needless(&r)
		if why == "" {
			d.plan.Restarts[i] = Action{Verb: Restore}
			continue
		}
		d.plan.Restarts[i] = Action{Reason: why}

		// A service that the run stopped for a time goes down only if its files are restored.
		unit, ok := d.find(wire.ChangeUnit, r.Name)
		cycled := ok && r.Kind == wire.ChangeUnit && d.Items[unit].Cycled
		if cycled && !d.stays(unit) {
			d.plan.Items[unit] = Action{}
		}
	}
}

// needless returns why a restart does not happen, or "".
func (d *decision) needless(r *Restart) string {
	if why := d.ended(r); why != "" {
		return why
	}

	switch {
	case r.Due:
		return ""
	case r.Idle != "":
		return r.Idle
	case r.Files != nil:
		for i, it := range d.Items {
			listed := slices.ContainsFunc(r.Files, func(prefix string) bool { return strings.HasPrefix(it.Name, prefix) })
			if listed && it.Kind == wire.ChangeFile && d.plan.Items[i].Verb == Restore {
				return ""
			}
		}
		return noneRestored
	}
	return d.unaffected(r)
}

const noneRestored = "none of its files is restored"

// ended returns why a service does not run after the undo, or "".
func (d *decision) ended(r *Restart) string {
	if r.Files != nil {
		return ""
	}
	if i, ok := d.find(wire.ChangeUnit, r.Name); ok && d.Items[i].New && !d.stays(i) {
		return "it did not run before the run"
	}
	if s := d.services[UnitName(r.Name)]; s != nil && s.pkg >= 0 && !d.stays(s.pkg) {
		return "its package is removed"
	}
	return ""
}

// unaffected returns why the restored items do not concern a service, or "". Any item that the run changed
// before the restart may concern it, unless the service's own files all stay as they are.
func (d *decision) unaffected(r *Restart) string {
	name := UnitName(r.Name)
	if cause, held := d.heldBy(name); held && !d.Lockout {
		return d.describe(cause) + " stays, and " + noneRestored
	}

	edited := -1
	hasOwn := false
	others := []int{}
	for i, it := range d.Items {
		if it.Origin == LaterRun || it.Time > r.Time || it.Kind == wire.ChangeUnit {
			continue
		}

		own := it.IsPath() && name != Manager && belongsTo(it.Name, name, r.Mentions)
		restored := d.plan.Items[i].Verb == Restore
		switch {
		case own && restored:
			return ""
		case own && it.Edited:
			edited = i
		case restored:
			others = append(others, i)
		}
		hasOwn = hasOwn || own
	}

	switch {
	case edited >= 0:
		return d.describe(edited) + " changed after the run, and " + noneRestored
	case len(others) == 0, hasOwn && !slices.ContainsFunc(others, d.ofNoService):
		return noneRestored
	}
	return ""
}

// ofNoService reports whether an item belongs to none of the services that the run restarted.
func (d *decision) ofNoService(i int) bool {
	return !slices.ContainsFunc(d.Restarts, func(r Restart) bool {
		return d.Items[i].Kind == wire.ChangeFile && belongsTo(d.Items[i].Name, UnitName(r.Name), r.Mentions)
	})
}

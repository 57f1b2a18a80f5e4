package decide

import (
	"slices"
	"strings"

	"volant/wire"
)

// Manager is the name of the reload that makes systemd read its unit files.
const Manager = "systemd"

// decideRestarts repeats the restarts that followed a change which is restored.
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
	case r.Kept:
		return "it is kept as it is"
	case r.Due:
		return ""
	case r.Idle != "":
		return r.Idle
	}
	for i := range d.Items {
		if d.plan.Items[i].Verb == Restore && r.follows(&d.Items[i]) {
			return ""
		}
	}
	return "none of its files is restored"
}

// follows reports whether a restart may have put the change of an item into effect.
func (r *Restart) follows(it *Item) bool {
	if r.Files == nil {
		return it.Kind != wire.ChangeUnit && it.Time <= r.Time
	}
	listed := func(prefix string) bool { return strings.HasPrefix(it.Name, prefix) }
	return it.Kind == wire.ChangeFile && slices.ContainsFunc(r.Files, listed)
}

// ended returns why a service does not run after the undo, or "".
func (d *decision) ended(r *Restart) string {
	if r.Files != nil {
		return ""
	}
	if i, ok := d.find(wire.ChangeUnit, r.Name); ok && d.Items[i].New && !d.stays(i) {
		return "it did not run before the run"
	}

	defines := func(file string) bool { return ServiceOf(file) == UnitName(r.Name) && !isDropIn(file) }
	for i, it := range d.Items {
		if it.New && !it.Absent && !d.stays(i) && slices.ContainsFunc(it.Files, defines) {
			return "its package is removed"
		}
	}
	return ""
}

package undo

import (
	"context"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// sharedFiles are the prefixes of the files that can keep a login out, but that applications need
// as well. An application would break if its entry in /etc/hosts went without its settings.
var sharedFiles = []string{
	"/bin/", "/lib", "/sbin/", "/usr/bin/", "/usr/lib", "/usr/sbin/",
	"/etc/environment", "/etc/hosts", "/etc/ld.so", "/etc/modprobe", "/etc/selinux", "/etc/sysctl", "/etc/udev",
}

// reachServices load files of decide.Item.AffectsAccess, besides those of resource.DecidesAccess.
var reachServices = []string{"fapolicyd", "frr", "ipsec", "nslcd", "openvpn", "strongswan", "systemd-resolved"}

// restoreAccess is the first stage of a lockout revert. It leaves packages alone, and so does not
// disturb a package manager. It keeps no journal: the undo of the rest is not its continuation,
// and may still be refused.
func (t *transaction) restoreAccess(ctx context.Context) {
	t.key = nil
	defer t.close()

	p := t.plan
	items := t.accessItems()
	wanted := func(e *entry) bool { return items[e.subject()] && !e.Packaged }
	// After a kill, the restored files would no longer show that their services have to load them.
	p.due.record(slices.DeleteFunc(p.dueRestarts(), func(s subject) bool { return !servesLogins(s.name) }))
	t.restore(ctx, p, wanted)

	for i, r := range p.restarts {
		if r.Name == decide.Manager || servesLogins(r.Name) {
			t.restart(ctx, p, i)
		}
	}
	hasRest := false
	for _, s := range t.h.steps {
		for _, e := range s.entries {
			switch {
			case !wanted(e):
				hasRest = hasRest || !e.repeated()
			case e.stopsService() && t.chains[e.subject()][0] == e:
				t.finishService(ctx, p, e)
			}
		}
	}
	if hasRest {
		t.items = append(t.items, wire.RestOfRun())
	}
}

func servesLogins(unit string) bool {
	isUnit := func(prefix string) bool { return strings.HasPrefix(path.Base(unit), prefix) }
	return resource.DecidesAccess(wire.ChangeUnit, unit) || slices.ContainsFunc(reachServices, isUnit)
}

// accessItems returns the items that decide logins.
func (t *transaction) accessItems() map[subject]bool {
	all := t.plan.host.Items
	var needed []string // of sharedFiles
	if t.opt.Outbound {
		needed = append(needed, "/etc/hosts")
	}
	ofInterface := func(it decide.Item) bool {
		return it.Kind == wire.ChangeSysctl && resource.DecidesAccess(it.Kind, it.Name)
	}
	if slices.ContainsFunc(all, ofInterface) { // the next boot would set it again
		needed = append(needed, "/etc/sysctl")
	}

	items := map[subject]bool{}
	occupied := map[string]bool{}
	for i := range all {
		it := &all[i]
		if t.decidesLogins(it, needed) {
			items[subject{it.Kind, it.Name}] = true
			continue
		}
		for dir := path.Dir(it.Name); path.IsAbs(dir) && !occupied[dir]; dir = path.Dir(dir) {
			occupied[dir] = true
		}
	}
	for i := range all {
		if it := &all[i]; it.New && it.Kind == wire.ChangeFile && occupied[it.Name] { // it cannot go before its entries
			delete(items, subject{it.Kind, it.Name})
		}
	}
	return items
}

func (t *transaction) decidesLogins(it *decide.Item, needed []string) bool {
	switch {
	case it.Kind == wire.ChangeGroup:
		return !it.New
	case ofAccount(it.Kind):
		logins := t.plan.host.Logins
		return !it.New && (it.Name == "root" || len(logins) == 0 || slices.Contains(logins, it.Name))
	case it.Kind == wire.ChangeUnit:
		return servesLogins(it.Name)
	case it.Keys, resource.DecidesAccess(it.Kind, it.Name):
		return true
	}

	isShared := func(prefix string) bool {
		return strings.HasPrefix(it.Name, prefix) && !slices.Contains(needed, prefix)
	}
	return it.Access && !slices.ContainsFunc(sharedFiles, isShared)
}

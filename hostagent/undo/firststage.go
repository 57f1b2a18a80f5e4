package undo

import (
	"context"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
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
	own := t.ownFirewalls(ctx)
	isNeeded := func(unit string) bool { return servesLogins(unit) || isAmong(own, unit) }
	items := t.accessItems(own)
	wanted := func(e *entry) bool { return items[e.subject()] && !e.Packaged }
	// After a kill, the restored files would no longer show that their services have to load them.
	p.due.record(slices.DeleteFunc(p.dueRestarts(), func(s subject) bool { return !isNeeded(s.name) }))
	t.restore(ctx, p, wanted)

	isRestored := func(file string) bool { return items[subject{wire.ChangeFile, file}] }
	for i, r := range p.restarts {
		// A restored source of netplan or of the crypto policy has no effect without its outputs.
		regenerates := r.load != nil && slices.ContainsFunc(p.host.Restarts[i].Files, isRestored)
		if r.Name == decide.Manager || isNeeded(r.Name) || regenerates {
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

// ownFirewalls returns the services of the run that set rules or routes without being well known,
// such as that of a role with a script of iptables. If only the live state were restored, the next
// boot would lock the host out again.
func (t *transaction) ownFirewalls(ctx context.Context) (list []*system.ServiceStatus) {
	for i := range t.services.list {
		v := &t.services.list[i]
		if t.services.firstEntry(v) != nil && system.SetsLiveState(ctx, v.Name) {
			list = append(list, v)
		}
	}
	return list
}

func isAmong(services []*system.ServiceStatus, unit string) bool {
	return slices.ContainsFunc(services, func(v *system.ServiceStatus) bool { return v.Is(unit) })
}

// belongsTo reports whether an item is one of some services, or a file that it reads or that
// enables it.
func (t *transaction) belongsTo(services []*system.ServiceStatus, it *decide.Item) bool {
	if it.Kind != wire.ChangeFile {
		return it.Kind == wire.ChangeUnit && isAmong(services, it.Name)
	}
	return slices.ContainsFunc(services, func(v *system.ServiceStatus) bool {
		enables := it.Link && v.Unit.File != "" && path.Base(it.Name) == path.Base(v.Unit.File)
		return enables || (!it.Dir && t.services.inputsOf(v).Has(it.Name))
	})
}

// accessItems returns the items that decide logins. own are the result of ownFirewalls.
func (t *transaction) accessItems(own []*system.ServiceStatus) map[subject]bool {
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
		if t.decidesLogins(it, needed) || t.belongsTo(own, it) {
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

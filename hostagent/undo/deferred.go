package undo

import (
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// waits returns the test for the entries that are restored only after the check.
func (t *transaction) waits() func(*entry) bool {
	deferred := map[subject]bool{}
	for _, n := range t.Deferred {
		deferred[subject{n.Kind, n.Name}] = true
	}

	checked := t.key != nil && !t.req.Lockout
	return func(e *entry) bool {
		return checked && (e.Kind == wire.ChangePackage || e.Packaged || deferred[e.subject()])
	}
}

// removals is the part of a plan that cannot be put back: the removal of packages and accounts.
type removals struct{ *plan }

func removalsOf(p *plan) removals { return removals{p} }

// deferred returns what waits for the check, besides packages: new accounts that the run's state
// needs, since they would not be put back, and whatever can only follow them and the packages.
func (p removals) deferred() map[subject]bool {
	deferred := map[subject]bool{}
	occupied := map[string]bool{} // paths that are in use until then
	occupy := func(path string) {
		for ; len(path) > 1 && !occupied[path]; path = filepath.Dir(path) {
			occupied[path] = true
		}
	}

	var installed int64 // the time of the last installation
	for _, it := range p.removedPackages() {
		installed = max(installed, it.Time)
		for _, path := range p.packages[it.Name].Paths {
			occupy(path)
		}
	}
	for _, path := range p.packageFiles() {
		occupy(path)
	}

	for _, it := range p.accountsInUse() {
		deferred[subject{it.Kind, it.Name}] = true
		if it.Kind == wire.ChangeUser && it.New {
			deferred[subject{wire.ChangePassword, it.Name}] = true
		}
	}

	var mounts []string
	for _, it := range p.host.Items {
		// A purge may delete anything at the paths that the package had.
		purged := p.sim.req.Purge && (it.Absent || it.Link || it.Kind == wire.ChangeMount || (it.New && it.Dir))
		inTheWay := occupied[it.Name] && (it.New || !it.Dir)
		precedes := it.Origin == decide.ThisStore && !it.Packaged && it.Time < installed && filepath.IsAbs(it.Name)
		if precedes && (purged || inTheWay) {
			deferred[subject{it.Kind, it.Name}] = true
			if it.Kind == wire.ChangeMount {
				mounts = append(mounts, it.Name)
			}
		}
	}

	for _, it := range p.host.Items {
		mounted := slices.ContainsFunc(mounts, func(point string) bool { return within(it.Name, point) })
		grantsRequests := p.sim.req.Stores > 1 && decide.IsSudoFile(it.Name)
		if it.Origin == decide.ThisStore && (mounted || grantsRequests) {
			deferred[subject{it.Kind, it.Name}] = true
		}
	}
	return deferred
}

// removedPackages returns the packages that the plan removes.
func (p removals) removedPackages() (list []*decide.Item) {
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if it.Kind == wire.ChangePackage && p.packages[it.Name] != nil && p.decided.Items[i].Verb == decide.Restore {
			list = append(list, it)
		}
	}
	return list
}

// packageFiles returns the files that those packages contain, or that their scripts changed.
func (p removals) packageFiles() (paths []string) {
	removed := map[string]bool{}
	for _, it := range p.removedPackages() {
		removed[it.Name] = true
		paths = append(paths, it.Files...)
	}

	for _, it := range p.host.Items {
		if it.Kind == wire.ChangeFile && !it.Dir && slices.ContainsFunc(it.Packages, func(name string) bool { return removed[name] }) {
			paths = append(paths, it.Name)
		}
	}
	return paths
}

// accountsInUse returns the new users, groups and memberships that a process, a file, a package or
// another store may need. There are none if the run also freed IDs, for then the order matters.
func (p removals) accountsInUse() (list []*decide.Item) {
	needed := map[decide.Key]bool{}
	for _, it := range p.host.Items {
		if p.freesID(&it) {
			return nil
		}
		if it.Kind != wire.ChangeFile || it.Keys || filepath.Base(it.Name) == ".ssh" {
			continue
		}
		for _, owner := range it.Requires {
			i, ok := p.index[subject{owner.Kind, owner.Name}]
			needed[owner] = needed[owner] || (ok && p.host.Items[i].Time != it.Time) // not its skeleton
		}
	}

	for _, name := range p.regroupedUsers() {
		list = append(list, &p.host.Items[p.index[subject{wire.ChangeUser, name}]])
	}

	all := p.sim.req.Stores > 1 || len(p.removedPackages()) > 0
	for _, kind := range []wire.ChangeKind{wire.ChangeUser, wire.ChangeGroup} {
		for i := range p.host.Items {
			it := &p.host.Items[i]
			if it.Kind != kind || it.Origin != decide.ThisStore || !it.New || it.Packaged {
				continue
			}

			created := p.sim.chains[subject{kind, it.Name}][0]
			runs := kind == wire.ChangeUser && system.IdentityOf(created.After).HasProcess()
			groupOfUser := kind == wire.ChangeGroup && slices.ContainsFunc(list, func(user *decide.Item) bool {
				return slices.Contains(user.Requires, it.Key) || len(p.sim.chains[subject{user.Kind, user.Name}]) > 1
			})
			if all || runs || groupOfUser || needed[it.Key] {
				list = append(list, it)
			}
		}
	}
	return list
}

// regroupedUsers returns the users of services from whom the plan only takes groups.
func (p removals) regroupedUsers() (names []string) {
	other := func(e *entry) bool { return !system.ServiceJoinedGroups(e.Before, e.After) }
	for i, it := range p.host.Items {
		restored := it.Kind == wire.ChangeUser && it.Origin == decide.ThisStore && p.decided.Items[i].Verb == decide.Restore
		if restored && !slices.ContainsFunc(p.sim.chains[subject{it.Kind, it.Name}], other) {
			names = append(names, it.Name)
		}
	}
	return names
}

// freesID reports whether the run removed an account, or changed its IDs or home directory.
func (p removals) freesID(it *decide.Item) bool {
	return slices.ContainsFunc(p.sim.chains[subject{it.Kind, it.Name}], func(e *entry) bool {
		switch {
		case !e.Before.Exists(), e.Packaged:
			return false
		case e.Kind == wire.ChangeUser:
			return system.IdentityOf(e.Before) != system.IdentityOf(e.After)
		}
		return e.Kind == wire.ChangeGroup
	})
}

package record

import (
	"maps"
	"slices"

	"volant/internal/lazyregexp"
	"volant/wire"
)

// These recognize changes of packages on hosts that keep no undo data.
var (
	packageAction  = lazyregexp.New(`^(ansible\.\w+\.)?(apt|dnf5?|yum|package)$`)
	packageCommand = lazyregexp.New(`\b(apt|aptitude|dnf5?|yum)\b[^;&|]*(install|grade|remove|purge|distro-sync)\b|` +
		`\b(dnf5?|yum)\b[^;&|]*\s(update|undo|rollback)\b|\b(dpkg|rpm)\s+-[iUFerP]`)
)

func isPackage(c wire.Change) bool { return c.Kind == wire.ChangePackage }

// packageChanges notes the host of a line that changes a package.
func (b *Builder) packageChanges(l *Changes) {
	observed := b.packageSets[l.Set]
	if len(l.Changes) > 0 {
		observed = slices.ContainsFunc(l.Changes, isPackage)
		delete(b.packageSets, l.Set)
	}
	incomplete := l.NotUndoable != "" || l.Omitted > 0
	suspected := incomplete && !l.ReadsOnly && packageCommand.MatchString(l.Command)
	if !observed && !suspected {
		return
	}

	if b.packageSets == nil {
		b.packageSets, b.out.withPackageChanges = map[int]bool{}, map[string]bool{}
	}
	b.packageSets[l.Set] = observed && l.Set != 0
	b.out.withPackageChanges[l.Host] = true
	b.weigh(50, l.Host)
}

// HostsWithPackageChanges returns the sorted hosts on which the tasks or the undo of a run that is
// not a check may have changed packages.
func (r *Report) HostsWithPackageChanges() []string {
	hosts := map[string]bool{}
	maps.Copy(hosts, r.withPackageChanges)
	for _, t := range r.Tasks {
		if t.Delegated || !packageAction.MatchString(t.Action) {
			continue
		}
		for host, outcome := range t.ByHost {
			if outcome == Changed {
				hosts[host] = true
			}
		}
	}
	for _, u := range r.Undone {
		if slices.ContainsFunc(u.Items, func(it wire.UndoItem) bool { return isPackage(it.Change) }) {
			hosts[u.Host] = true
		}
	}
	return slices.Sorted(maps.Keys(hosts))
}

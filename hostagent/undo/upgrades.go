package undo

import (
	"context"
	"slices"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/require"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// addUpgradedDependencies makes notes of the packages that were upgraded only because new ones need
// that. Otherwise no first installation on a host with an outdated library could be undone.
func (p *plan) addUpgradedDependencies(ctx context.Context, d *directory) {
	upgrades := func(e *entry) bool {
		return e.Kind == wire.ChangePackage && e.Reversal == wire.ReversalNone && system.Installed(e.Before) && system.Installed(e.After)
	}
	marks := sync.OnceValue(system.ReadDependencies)
	ownKeys := sync.OnceValue(func() []require.Key { return ownRequirements(p, d) })
	explained := map[*entry]bool{}
	for _, s := range p.sim.h.steps {
		var installed, upgraded []string
		for _, e := range s.entries {
			if e.installs() {
				installed = append(installed, e.Name)
			} else if upgrades(e) {
				upgraded = append(upgraded, e.Name)
			}
		}
		// An upgrade of the whole system also installs packages, but only as dependencies.
		if len(upgraded) == 0 || !slices.ContainsFunc(installed, func(name string) bool { return !marks()[name] }) {
			continue
		}

		packages := system.ReadPackages(ctx, slices.Concat(installed, upgraded))
		pulled := pulledIn(packages, installed)
		for _, e := range s.entries {
			explained[e] = upgrades(e) && pulled[e.Name] && !namedByTask(decide.Key{Kind: e.Kind, Name: e.Name}, ownKeys())
		}
		p.addNeedsOfUpgrades(packages, upgraded)
	}

	for i := range p.host.Items {
		it := &p.host.Items[i]
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		if len(chain) > 0 && !slices.ContainsFunc(chain, func(e *entry) bool { return !explained[e] }) {
			it.Findings = []decide.Finding{decide.Note("it was upgraded only as a dependency, and upgrades are not reversed")}
		}
	}
}

// pulledIn returns the packages that the installed ones depend on, and those that had to follow an
// upgrade of one of these, as the tools of a library do.
func pulledIn(packages map[string]*system.Package, installed []string) map[string]bool {
	pulled := map[string]bool{}
	for _, name := range installed {
		pulled[name] = true
	}
	for known := 0; known < len(pulled); {
		known = len(pulled)
		for name, pkg := range packages {
			for _, needed := range pkg.Depends {
				if pulled[name] || (pulled[needed] && !slices.Contains(installed, needed)) {
					pulled[name], pulled[needed] = true, true
				}
			}
		}
	}
	return pulled
}

// addNeedsOfUpgrades makes notes of the new packages that the upgraded ones depend on.
func (p *plan) addNeedsOfUpgrades(packages map[string]*system.Package, upgraded []string) {
	queue := slices.Clone(upgraded)
	for at := 0; at < len(queue); at++ {
		for _, name := range packages[queue[at]].Depends {
			if p.installed(name) && !slices.Contains(queue, name) {
				queue = append(queue, name)
				p.host.Items[p.index[subject{wire.ChangePackage, name}]].Findings = []decide.Finding{decide.Note("an upgraded package depends on it")}
			}
		}
	}
}

// namedByTask reports whether some requirements ask for a resource.
func namedByTask(key decide.Key, required []require.Key) bool {
	return slices.ContainsFunc(namesInTasks(key), func(name string) bool {
		return slices.Contains(required, require.KeyOf(require.Present, key.Kind, name))
	})
}

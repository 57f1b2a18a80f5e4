package undo

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// installs reports whether an entry is the installation of a package that the host did not have.
func (e *entry) installs() bool {
	return e.Kind == wire.ChangePackage && !e.Unknown && !system.Installed(e.Before) && system.Installed(e.After)
}

// reinstalls is installs for a package that had left its configuration files.
func (e *entry) reinstalls() bool { return e.installs() && e.Before.Exists() }

func isPackaged(e *entry) bool { return e.Packaged }

func (p *plan) readPackages(ctx context.Context) {
	var names []string
	for _, chain := range p.sim.chains {
		if chain[0].installs() {
			names = append(names, chain[0].Name)
		}
	}
	if names != nil {
		p.packages = system.ReadPackages(ctx, names)
	}
}

// preexisted reports whether a file of a package was observed, and not created, by the step that
// installed it.
func (u *undoer) preexisted(s *step, path string) bool {
	path = files.Resolve(path)
	tracked := u.opt.Scope != nil && slices.ContainsFunc(u.opt.Scope.Tracked, func(dir string) bool { return within(path, dir) })
	created := func(e *entry) bool { return e.step == s && !e.Before.Exists() }
	return tracked && !slices.ContainsFunc(u.chains[subject{wire.ChangeFile, path}], created)
}

// displaced reports whether rpm has renamed the earlier file, which then returns with the removal
// of the package.
func displaced(p *plan, file string) bool {
	chain := p.sim.chains[subject{wire.ChangeFile, file + system.RPMOriginal}]
	return len(chain) > 0 && chain[0].Packaged
}

// simulateRemoval notes the files that a package takes out of the directories that the run created.
func (p *plan) simulateRemoval(name string) {
	if p.packages[name] == nil {
		return
	}
	for _, path := range p.packages[name].Paths {
		for dir := filepath.Dir(path); len(dir) > 1; dir = filepath.Dir(dir) {
			if chain := p.sim.chains[subject{wire.ChangeFile, dir}]; len(chain) > 0 && !chain[0].Before.Exists() && !chain[0].Packaged {
				p.sim.preview.removed[path] = true
			}
		}
	}
}

// addPackageFacts adds what packages need and contain, and which items came with them.
func (p *plan) addPackageFacts(ctx context.Context) {
	listedBy := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(p.packages)) {
		it, pkg := &p.host.Items[p.index[subject{wire.ChangePackage, name}]], p.packages[name]
		for _, needed := range pkg.Depends {
			it.Requires = append(it.Requires, decide.Key{Kind: wire.ChangePackage, Name: needed})
		}
		for _, path := range pkg.Paths {
			listedBy[path] = append(listedBy[path], name)
			if f, err := files.Find(path); err == nil && !f.Dir && filepath.Dir(path) != "/" { // /lib and /bin are links
				it.Files = append(it.Files, path, aliasOf(path))
			}
		}
	}
	for i := range p.host.Items {
		it := &p.host.Items[i]
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		switch {
		case it.Origin != decide.ThisStore:
		case chain[0].Packaged, it.Kind == wire.ChangeFile && slices.ContainsFunc(chain, isPackaged):
			p.addPackaged(ctx, it, chain, listedBy)
		case it.Kind == wire.ChangeFile && it.New && !it.Dir: // the package found it in place
			it.Packages = listedBy[it.Name]
		}
	}
	p.addLeftoverDirectories()
}

// aliasOf returns the other path of a file on a system whose /bin, /lib and /sbin are links into /usr.
func aliasOf(path string) string {
	if rest, ok := strings.CutPrefix(path, "/usr/"); ok {
		return "/" + rest
	}
	return "/usr" + path
}

// addPackaged describes an item that changed together with packages.
func (p *plan) addPackaged(ctx context.Context, it *decide.Item, chain []*entry, listedBy map[string][]string) {
	first, last := chain[slices.IndexFunc(chain, isPackaged)], chain[len(chain)-1]
	var installed, changed []string
	for _, e := range first.step.entries {
		if e.installs() {
			installed = append(installed, e.Name)
		} else if e.Kind == wire.ChangePackage {
			changed = append(changed, e.Name)
		}
	}
	it.Packages = listedBy[strings.TrimSuffix(strings.TrimSuffix(it.Name, system.RPMNew), system.RPMOriginal)]
	// A file that a script creates belongs to the package that has its directory.
	for path := it.Name; it.Packages == nil && (path == it.Name || strings.Count(path, "/") > 1); path = filepath.Dir(path) {
		it.Packages = listedBy[path]
	}
	switch {
	case it.Packages != nil:
	case installed != nil:
		it.Packages = installed
	default:
		it.Packages = changed
	}
	it.Packaged = chain[0].Packaged
	it.Leftover = it.Packaged && it.New && !it.Absent && p.outlastsPackage(it, listedBy)
	ofPackage := it.Kind == wire.ChangeFile && it.Packaged && (it.New || displaced(p, it.Name))
	if !ofPackage || !last.Packaged || last.Unknown || !isRegular(last.After) || !it.Done || !slices.ContainsFunc(it.Packages, p.installed) {
		return
	}
	if !slices.Contains(listedBy[it.Name], it.Packages[0]) && !isIncluded(it.Name) { // its service or another package may write it
		return
	}
	if now, err := p.sim.kinds.of(last).Read(ctx, it.Name, nil); err == nil && now.Exists() && !now.Equal(last.After) && !files.SameContent(now, last.After) {
		_, reason := classify(fmt.Errorf("%w; it is now %s", errEdited, now.Summary))
		it.Done = false
		it.Add(staying(changedSince(reason)))
	}
}

// outlastsPackage foresees whether a new item is still there when its packages are removed.
func (p *plan) outlastsPackage(it *decide.Item, listedBy map[string][]string) bool {
	if it.Kind != wire.ChangeFile {
		return true
	}
	if p.sim.req.Purge || strings.HasPrefix(it.Name, "/etc/alternatives/") {
		return false
	}
	for _, suffix := range []string{system.RPMNew, system.RPMOriginal} {
		if original, ok := strings.CutSuffix(it.Name, suffix); ok && listedBy[original] != nil {
			return false
		}
	}
	owners := listedBy[it.Name]
	return len(owners) == 0 || slices.ContainsFunc(owners, func(name string) bool { return p.packages[name].Conffiles[it.Name] })
}

// addLeftoverDirectories marks the directories of packages that are not empty when those are removed.
func (p *plan) addLeftoverDirectories() {
	for _, it := range p.host.Items {
		for dir := filepath.Dir(it.Name); it.Leftover && len(dir) > 1; dir = filepath.Dir(dir) {
			if i, ok := p.index[subject{it.Kind, dir}]; ok && p.host.Items[i].Packaged && p.host.Items[i].New {
				p.host.Items[i].Leftover = true
			}
		}
	}
}

// reportPackaged adds the item of an entry that changed together with packages, after those have been removed.
func (u *undoer) reportPackaged(ctx context.Context, p *plan, e *entry) {
	it := &p.host.Items[p.index[e.subject()]]
	stays := slices.ContainsFunc(it.Packages, func(name string) bool {
		i, ok := p.index[subject{wire.ChangePackage, name}]
		return ok && p.decided.Items[i].Verb == decide.Keep
	})
	restored := u.opt.Check && it.Packaged && (it.New || displaced(p, it.Name)) && !it.Leftover && !stays && !it.Stays()
	if !it.Packaged && e.Kind == wire.ChangeFile && p.action(e).Verb == decide.Restore { // with the change of an earlier task
		restored = true
	}
	if kind := u.kinds.of(e); !restored && kind != nil && !e.Unknown {
		now, err := kind.Read(ctx, e.Name, nil)
		restored = err == nil && (now.Equal(e.Before) || now.Equal(u.chains[e.subject()][0].Before))
	}
	switch {
	case restored:
		u.report(e, outcome{err: errUnchanged})
	case p.action(e).Verb == decide.Keep:
		u.reportKept(p, e)
	case !slices.ContainsFunc(e.step.entries, (*entry).installs) || e.Before.Exists() && !e.After.Exists() && !slices.ContainsFunc(e.step.entries, (*entry).reinstalls):
		u.report(e, outcome{err: notReversed(e.Note)})
	default:
		u.report(e, outcome{err: notReversed(leftoverReason(e, stays, u.req.Purge, u.opt.Check))}).Harmless = true
	}
}

func leftoverReason(e *entry, packageStays, purge, preview bool) string {
	switch {
	case e.Before.Exists():
		return "a package's scripts changed it"
	case packageStays:
		return "it came with a package that stays"
	case e.Kind != wire.ChangeFile && purge && preview:
		return "it is the system account of a package, whose scripts may delete it in the purge"
	case e.Kind != wire.ChangeFile:
		return "it is the system account of a removed package"
	case purge:
		return "its package left it behind"
	}
	return "it remains from a removed package; --purge may delete it"
}

package undo

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxRemains bounds the paths that are reported for the packages of one task.
const maxRemains = 200

// Bounds of the search of the host. The data directories of packages start near the root, but a
// user may own files anywhere.
const (
	maxScanEntries   = 1000000
	packageScanDepth = 5
)

// installation is a step that installed packages.
type installation struct {
	step     *step
	from, to time.Time
}

// addRemainingFiles searches the host for files that the run did not describe and that remain after the undo: those
// of the users and groups that it created, which therefore stay, and those that its packages created.
func (p *plan) addRemainingFiles(ctx context.Context) {
	installations := p.installations()
	if len(installations) == 0 && !p.selectsAccount() {
		return
	}
	p.remains, p.records = map[*step][]string{}, system.PackageRecords()
	listed, reported := map[string]bool{}, map[string]bool{}
	for _, pkg := range p.packages {
		for _, path := range pkg.Paths {
			listed[path] = true
		}
	}
	remain := func(s *step, path string) {
		if len(p.remains[s]) < maxRemains {
			p.remains[s], reported[path] = append(p.remains[s], path), true
		}
	}
	for _, in := range installations {
		for _, dir := range p.filledDirectories(in, listed) {
			remain(in.step, dir)
		}
	}

	depth := packageScanDepth
	if p.selectsAccount() {
		depth = maxDataDepth
	}
	complete := usage.Walk(ctx, "/", depth, maxScanEntries, func(path string, _ fs.DirEntry) bool {
		if files.Unscanned(path) {
			return false
		}
		f, err := files.Find(path)
		if err != nil {
			return false
		}

		if i, ok := p.index[subject{wire.ChangeFile, f.Path}]; ok {
			it := &p.host.Items[i]
			reported[f.Path] = it.New && it.Packaged
			return it.Origin == decide.ThisStore || !it.New || it.Stays() || it.Kept
		}
		p.keepOwners(f)
		reported[f.Path] = reported[f.Path] || reported[filepath.Dir(f.Path)]
		if s := p.creator(installations, f); s != nil && !listed[f.Path] && !reported[f.Path] {
			remain(s, f.Path)
		}
		if !f.Dir {
			delete(reported, f.Path)
		}
		return true
	})
	if !complete {
		p.keepNewAccounts()
	}
}

// keepNewAccounts keeps the new users and groups after an incomplete search for their files.
func (p *plan) keepNewAccounts() {
	for i := range p.host.Items {
		if it := &p.host.Items[i]; removesAccount(it) && !it.Packaged {
			it.Add(decide.Note("the host has too many files to rule out that it owns some"))
		}
	}
}

// selectsAccount reports whether the request is about an account that the undo would remove, or about what such an account needs.
func (p *plan) selectsAccount() bool {
	for _, it := range p.host.Items {
		if !removesAccount(&it) {
			continue
		}
		for _, key := range append([]decide.Key{it.Key, {Kind: wire.ChangePassword, Name: it.Name}}, it.Requires...) {
			if slices.ContainsFunc(p.sim.chains[subject{key.Kind, key.Name}], func(e *entry) bool { return p.sim.selected(e.step) }) {
				return true
			}
		}
	}
	return false
}

// removesAccount reports whether an item is a user or group that the undo would remove.
func removesAccount(it *decide.Item) bool {
	return (it.Kind == wire.ChangeUser || it.Kind == wire.ChangeGroup) && it.Origin == decide.ThisStore && it.New && !it.Done && !it.Stays()
}

// keepOwners keeps the new user and group of a file, since the next account would get their IDs and so the file.
func (p *plan) keepOwners(f files.Found) {
	if _, ok := p.index[subject{wire.ChangeCrontab, filepath.Base(f.Path)}]; ok && strings.HasPrefix(f.Path, "/var/spool/cron/") {
		return
	}
	for _, key := range p.owners(f.UID, f.GID) {
		i, ok := p.index[subject{key.Kind, key.Name}]
		if ok && removesAccount(&p.host.Items[i]) && !p.host.Items[i].Packaged {
			p.host.Items[i].Add(decide.Note("it owns " + f.Path + ", which remains"))
		}
	}
}

// installations returns the selected steps that installed packages.
func (p *plan) installations() (list []installation) {
	for _, s := range p.sim.h.steps {
		in := installation{step: s, to: time.Unix(0, s.time)}
		for _, e := range s.entries {
			pkg := p.packages[e.Name]
			if e.installs() && pkg != nil && !pkg.Since.IsZero() && (in.from.IsZero() || pkg.Since.Before(in.from)) {
				in.from = pkg.Since
			}
		}
		if !in.from.IsZero() && p.sim.selected(s) {
			list = append(list, in)
		}
	}
	return list
}

// filledDirectories returns the topmost directories that came with the packages of a step and that have other files too.
func (p *plan) filledDirectories(in installation, listed map[string]bool) []string {
	isNew := func(path string) bool {
		f, err := files.Find(path)
		_, own := p.index[subject{wire.ChangeFile, path}]
		return listed[path] && !own && !within(path, "/etc") && err == nil && f.Dir && createdSince(f, in.from)
	}
	filled := map[string]bool{}
	for _, e := range in.step.entries {
		if !e.installs() || p.packages[e.Name] == nil {
			continue
		}
		for _, dir := range p.packages[e.Name].Paths {
			if !isNew(dir) {
				continue
			}
			entries, _ := os.ReadDir(dir) // one that cannot be read is not reported
			if slices.ContainsFunc(entries, func(f os.DirEntry) bool { return !listed[filepath.Join(dir, f.Name())] && f.Name() != "__pycache__" }) {
				for isNew(filepath.Dir(dir)) {
					dir = filepath.Dir(dir)
				}
				filled[dir] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(filled))
}

// createdSince reports whether a file did not exist before a time. An overlay file system gives an old directory a new time
// when its entries change, so the first of those must be new too.
func createdSince(f files.Found, since time.Time) bool {
	const examined = 200
	if f.Born.Before(since) || !f.Dir {
		return !f.Born.Before(since)
	}
	dirs := []string{f.Path}
	for left := examined; len(dirs) > 0 && left > 0; dirs = dirs[1:] {
		entries, _ := os.ReadDir(dirs[0]) // then its own time decides
		for _, e := range entries[:min(len(entries), left)] {
			entry, err := files.Find(filepath.Join(dirs[0], e.Name()))
			if err == nil && entry.Born.Before(since) {
				return false
			}
			if entry.Dir {
				dirs = append(dirs, entry.Path)
			}
			left--
		}
	}
	return true
}

// packagePlaces are the top directories in which packages and their services create files. Down to
// the given depth, a file that appeared during an installation is taken for its work.
var packagePlaces = map[string]int{"boot": 2, "opt": 2, "srv": 2, "usr": 4, "var": 4}

// creator returns the step whose packages probably created a file, or nil. Their services may have
// done so later. Deeper trees are those of other programs, such as the file systems of containers.
func (p *plan) creator(installations []installation, f files.Found) *step {
	elements := strings.Split(f.Path, "/")[1:]
	depth, usual := packagePlaces[elements[0]]
	if (!usual && len(elements) > 1) || len(elements) > packageScanDepth {
		return nil
	}
	if slices.ContainsFunc(p.records, func(dir string) bool { return within(f.Path, dir) }) {
		return nil
	}

	owners := p.owners(f.UID, f.GID)
	leadsTo := func(e *entry) bool {
		ofAccount := e.Packaged && slices.Contains(owners, decide.Key{Kind: e.Kind, Name: e.Name})
		named := slices.ContainsFunc(elements[1:], func(element string) bool { return namedForPackage(element, e.Name) })
		return ofAccount || (e.installs() && named)
	}
	for _, in := range installations {
		meanwhile := len(elements) <= depth && !f.Born.After(in.to)
		if createdSince(f, in.from) && (meanwhile || slices.ContainsFunc(in.step.entries, leadsTo)) {
			return in.step
		}
	}
	return nil
}

// namedForPackage reports whether a name is that of a package, alone or as in NAME.log or NAME-1.
func namedForPackage(name, pkg string) bool {
	if arch := filepath.Ext(pkg); slices.Contains(rpmArchitectures, arch) {
		pkg = strings.TrimSuffix(pkg, arch)
	}
	rest, ok := strings.CutPrefix(name, pkg)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '-')
}

// reportRemains adds what the packages of a step leave outside the tracked directories, and what removing them
// did to files that the run did not change. own are the changes that undoing the step has made.
func (u *undoer) reportRemains(p *plan, s *step, own []wire.Change) {
	i := slices.IndexFunc(s.entries, (*entry).installs)
	if i < 0 {
		return
	}
	add := func(c wire.Change, reason string, harmless bool) {
		c.Reversal, c.Note, c.Untracked = wire.ReversalNone, "", false
		u.items = append(u.items, wire.UndoItem{
			Change: c, Task: clip(s.entries[i].Task), Private: s.entries[i].Private, Status: wire.UndoNotReversed, Reason: reason, Harmless: harmless,
		})
	}
	purges := u.req.Purge && slices.ContainsFunc(s.entries, func(e *entry) bool {
		return e.installs() && !e.reinstalls() && p.action(e).Verb == decide.Restore
	})
	for _, path := range p.remains[s] {
		c := wire.Change{Kind: wire.ChangeFile, Name: clip(path), After: "data"}
		gone := missing(path)
		if purges && (gone || u.opt.Check) { // a preview cannot know what the scripts spare
			add(c, "", false)
			u.items[len(u.items)-1].Status, u.items[len(u.items)-1].Action = wire.UndoRestored, wire.UndoPurged
		} else if !gone {
			// The writer is unknown: a user's backup may have the name of a package.
			// On overlayfs, the first change of a file also gives it a new creation time.
			add(c, "it is new or changed, and may belong to a package or its service", true)
		}
	}
	if first := slices.IndexFunc(u.h.steps, func(s *step) bool { return slices.ContainsFunc(s.entries, (*entry).installs) }); u.h.steps[first] == s {
		add(wire.Change{Kind: wire.ChangeExternal, Name: "package records"}, "the package manager keeps its own files in "+strings.Join(system.PackageRecords(), ", "), true)
		u.items[len(u.items)-1].Detail = wire.DetailPackageRecords
	}
	for _, c := range own {
		_, known := u.chains[subject{c.Kind, c.Name}]
		user := u.chains[subject{wire.ChangeUser, c.Name}]
		switch {
		case known || c.Name == "" || !c.Observed:
		case c.Kind == wire.ChangePassword && len(user) > 0 && !user[0].Before.Exists():
			// The password of a new user has no entry of its own.
		case c.After == "":
			add(c, "it was deleted while the packages were removed", false)
		default:
			add(c, "it changed while the packages were removed", true)
		}
	}
}

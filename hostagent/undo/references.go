package undo

import (
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// Bounds of the search for references, in each directory where it starts.
const (
	maxSearchEntries = 200000
	nearbyDepth      = 3
)

// searchedDirs are where links and configuration usually are, with the depth of the search.
var searchedDirs = map[string]int{
	"/": 2, "/etc": 8, "/home": 3, "/mnt": 3, "/opt": 4, "/root": 2, "/srv": 4, "/usr/bin": 1, "/usr/lib": 1, "/usr/local": 3,
	"/usr/sbin": 1, "/usr/share": 1, "/var/lib": 2, "/var/spool/cron": 2, "/var/www": 4,
}

// surroundings are the files outside the run's changes that may refer to its new files.
type surroundings struct {
	links, files []string
	targets      usage.Links
	// crowded are the directories with too many entries to search.
	crowded []string
}

// search lists the usual directories, and those around the run's new files.
func (p *plan) search(ctx context.Context) *surroundings {
	dirs := maps.Clone(p.sim.store.searched)
	for _, it := range p.host.Items {
		if it.Kind != wire.ChangeFile || !p.created(it.Name) || p.created(filepath.Dir(it.Name)) {
			continue
		}
		dir := filepath.Dir(it.Name)
		for level := 0; level < nearbyDepth && !usage.IsShared(dir); level++ {
			dirs[dir] = max(dirs[dir], nearbyDepth)
			dir = filepath.Dir(dir)
		}
	}

	found := &surroundings{targets: usage.Links{}}
	seen := map[string]bool{}
	visit := func(path string, e fs.DirEntry) bool {
		switch {
		case e.IsDir():
			return !files.Unscanned(path) && e.Name() != ".git" && e.Name() != "node_modules"
		case seen[path] || p.changedByRun(path):
		case e.Type() == fs.ModeSymlink:
			found.links = append(found.links, path)
		case e.Type().IsRegular():
			found.files = append(found.files, path)
		}
		seen[path] = true
		return false
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		resolved, _ := usage.Follow(dir)
		if !usage.Walk(ctx, resolved, dirs[dir], maxSearchEntries, visit) {
			found.crowded = append(found.crowded, resolved)
		}
	}
	return found
}

// changedByRun reports whether a file is among the run's changes in any store, or in its packages.
func (p *plan) changedByRun(path string) bool {
	_, own := p.index[subject{wire.ChangeFile, path}]
	return own || p.sim.preview.removed[path] || p.sim.preview.crowded[filepath.Dir(path)]
}

// asWritten reports whether a file is one of the run's changes and has not changed since.
func (p *plan) asWritten(path string) bool {
	i, own := p.index[subject{wire.ChangeFile, path}]
	if !own {
		return p.changedByRun(path)
	}
	obstacle := p.host.Items[i].Obstacle
	return obstacle == nil || obstacle.Status != wire.UndoConflict
}

// created reports whether a task of the run created a file that is still there.
func (p *plan) created(path string) bool {
	i, ok := p.index[subject{wire.ChangeFile, path}]
	if !ok {
		return false
	}
	it := &p.host.Items[i]
	return it.New && !it.Absent && !it.Packaged
}

// installed reports whether the run installed a package that is still there.
func (p *plan) installed(name string) bool {
	i, ok := p.index[subject{wire.ChangePackage, name}]
	return ok && p.host.Items[i].New && !p.host.Items[i].Absent
}

// addReferences adds the links, mounts and newer configuration and scripts outside the run that
// refer to files or packages which it added. Like the changes of a later run, they keep what they
// need.
func (p *plan) addReferences() {
	removes := func(it decide.Item) bool { return p.created(it.Name) || p.installed(it.Name) }
	if len(p.sim.h.steps) == 0 || !slices.ContainsFunc(p.host.Items, removes) {
		return
	}

	found := p.surroundings()
	packaged := map[string]bool{}
	for _, it := range p.host.Items {
		for _, file := range it.Files {
			packaged[file] = true
		}
	}
	for _, link := range found.links {
		if !packaged[link] {
			p.addReference(decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: link}, Link: true}, []string{link})
		}
	}
	for _, file := range found.files {
		if p.configuredSince(file) {
			p.addReference(decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: file}}, decide.Words(readStart(file)))
		}
	}
	addScriptReferences(p)

	sources := usage.MountSources()
	for _, point := range slices.Sorted(maps.Keys(sources)) {
		if _, own := p.index[subject{wire.ChangeMount, point}]; !own {
			p.addReference(decide.Item{Key: decide.Key{Kind: wire.ChangeMount, Name: point}}, append(sources[point], point))
		}
	}
	p.keepUnsearched(found.crowded)
}

// keepUnsearched keeps the new files in the directories that could not be searched completely.
func (p *plan) keepUnsearched(crowded []string) {
	for it := range p.undecided(wire.ChangeFile) {
		at := slices.IndexFunc(crowded, func(dir string) bool { return dir != "/" && within(it.Name, dir) })
		if at >= 0 && p.created(it.Name) && !it.Link && !it.Access {
			it.Obstacle = &decide.Action{Status: wire.UndoNotReversed, Reason: crowded[at] + " has too many files to rule out links to it"}
			p.read[p.index[subject{it.Kind, it.Name}]] = true // it is not known to be in use
		}
	}
}

// configuredSince reports whether a file is configuration that somebody wrote after the run.
func (p *plan) configuredSince(file string) bool {
	isConfig := decide.IsConfig(file) || within(file, "/var/spool/cron")
	return isConfig && writtenSince(p, file) && !p.created(filepath.Dir(file))
}

// writtenSince reports whether somebody wrote a file after the run, other than as a backup.
func writtenSince(p *plan, file string) bool {
	isBackup := strings.HasSuffix(file, "~") || slices.Contains([]string{".bak", ".etckeeper", ".old", ".orig"}, filepath.Ext(file))
	if isBackup || system.Owns(file) {
		return false
	}
	if _, own := p.index[subject{wire.ChangeCrontab, filepath.Base(file)}]; own {
		return false
	}

	steps := p.sim.h.steps
	st := usage.Stat(file)
	return st != nil && st.Mtim.Nano() > steps[len(steps)-1].time
}

// addReference adds an item from outside the run if any of its paths leads to a new file, or
// if it is the configuration of an older service and names a new package.
func (p *plan) addReference(it decide.Item, paths []string) {
	for _, path := range paths {
		if p.installed(path) && len(p.oldServicesOf(it.Name)) > 0 {
			it.Mentions = append(it.Mentions, path)
		}
		if !filepath.IsAbs(path) {
			continue
		}

		target, links := p.surroundings().targets.Follow(path)
		hops := slices.Concat(links, []string{target})
		for n, hop := range hops {
			if i, own := p.index[subject{wire.ChangeFile, hop}]; own && !p.created(hop) {
				if slices.ContainsFunc(hops[n:], p.created) && !missing(target) {
					keepLinkFor(p, i, it.Name, path)
				}
				break // the undo decides where this link leads
			}
			if p.created(hop) && !p.internal(&it, hop) && !linkHadOldTarget(p, &it, hop) {
				it.Mentions = append(it.Mentions, hop)
				it.Binds = it.Binds || (it.Link && usage.IsDir(hop) && !slices.Contains(p.abandoned, hop))
			}
		}
	}

	if len(it.Mentions) > 0 {
		it.Origin = decide.LaterRun
		p.read[len(p.host.Items)] = true
		p.host.Items = append(p.host.Items, it)
	}
}

// linkHadOldTarget reports whether a link is older than the run, and what it led to before is
// known: the run is itself an undo, or has removed the target before it created it again. After
// another run, a command may have removed a target that cannot come back.
func linkHadOldTarget(p *plan, it *decide.Item, target string) bool {
	var st unix.Stat_t
	if !it.Link || unix.Lstat(it.Name, &st) != nil || st.Ctim.Nano() >= p.sim.h.steps[0].time {
		return false
	}
	if own := p.runs[p.sim.req.Run]; own != nil && own.reverses != "" {
		return true
	}

	removedHere := slices.ContainsFunc(p.sim.chains[subject{wire.ChangeFile, target}], func(e *entry) bool {
		return e.Before.Exists() && !e.After.Exists()
	})
	return removedHere || slices.ContainsFunc(p.sim.req.Previewed, func(c wire.Change) bool {
		return c.Kind == wire.ChangeFile && c.Name == target && c.Before != "" && c.After == ""
	})
}

// keepLinkFor keeps a link that the run pointed elsewhere, if a newer file uses a path through it
// that its old target lacks.
func keepLinkFor(p *plan, item int, user, path string) {
	link := &p.host.Items[item]
	old := oldTargetOf(p, link.Name)
	goesOutOfUse := slices.ContainsFunc(p.abandoned, func(dir string) bool { return within(user, dir) })
	mayCauseLockout := p.host.Lockout && link.Access
	if old == "" || link.Obstacle != nil || goesOutOfUse || mayCauseLockout || !writtenSince(p, user) {
		return
	}

	if target, _ := (usage.Links{link.Name: old}).Follow(path); missing(target) && !p.changesPath(target) {
		obstruct(p, item, conflict(user+" is newer than the run and uses "+path+", which the old target lacks"))
		p.neededLinks = append(p.neededLinks, item)
	}
}

// oldTargetOf returns where a link of any store led before the run, or "".
func oldTargetOf(p *plan, link string) (target string) {
	key := subject{wire.ChangeFile, link}
	if chain := p.sim.chains[key]; len(chain) > 0 {
		return chain[0].oldTarget()
	}
	if states := p.sim.preview.others[key]; len(states) > 0 { // the earliest is the last
		_, quoted, _ := strings.Cut(states[len(states)-1], ", link to ")
		target, _ = strconv.Unquote(quoted) // then it was no link
	}
	return target
}

// internal reports whether a link is part of the new directory that it points to, or of a release
// that goes out of use.
func (p *plan) internal(it *decide.Item, target string) bool {
	contains := func(dir string) bool { return within(it.Name, dir) }
	return it.Link && (contains(target) || slices.ContainsFunc(p.abandoned, contains))
}

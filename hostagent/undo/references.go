package undo

import (
	"context"
	"errors"
	"io/fs"
	"maps"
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
		usage.Walk(ctx, resolved, dirs[dir], maxSearchEntries, visit)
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
	it := &p.host.Items[i]
	chain := p.sim.chains[subject{it.Kind, it.Name}]
	if len(chain) > 0 && !rewrites(chain) && !it.Dir { // see acceptContent
		return !modifiedAt(path).After(p.ended())
	}
	return !slices.ContainsFunc(chain, func(e *entry) bool { return errors.Is(p.foreseen[e].err, errEdited) }) && !it.Has(wire.CauseChangedSince)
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

// referenceSurvey finds what newer configuration, links and mounts refer to.
type referenceSurvey struct {
	*plan
	packageOf map[string]int // the new packages by their files
}

// addReferences finds the new files, accounts and packages that something newer than the run uses.
func (p *plan) addReferences() {
	adds := func(it decide.Item) bool { return it.New && !it.Absent && it.Kind != wire.ChangeUnit }
	if len(p.sim.h.steps) == 0 || !slices.ContainsFunc(p.host.Items, adds) {
		return
	}

	s := referenceSurvey{p, map[string]int{}}
	for i, it := range p.host.Items {
		for _, file := range it.Files {
			s.packageOf[file] = i
		}
	}

	counts := func(user string) bool {
		_, ofPackage := s.packageOf[user]
		return !ofPackage && !slices.ContainsFunc(p.abandoned, func(dir string) bool { return within(user, dir) })
	}
	for _, link := range p.surroundings().links {
		if writtenSince(p, link) && counts(link) {
			s.addPath(link, link)
			s.addPackageAround(link)
		} else if counts(link) {
			s.addLinkOfCommand(link)
		}
	}
	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		if budget > 0 && p.configuredSince(file) && counts(file) {
			content := readStart(file)
			budget -= max(len(content), minMentionCost)
			s.addWords(file, decide.Words(content))
			s.addPackageAround(file)
		}
	}

	sources := usage.MountSources()
	for _, point := range slices.Sorted(maps.Keys(sources)) {
		if _, own := p.index[subject{wire.ChangeMount, point}]; !own {
			for _, path := range append(sources[point], point) {
				s.addPath("the mount at "+point, path)
			}
		}
	}
}

// addWords finds what the words of newer configuration name.
func (s referenceSurvey) addWords(file string, words []string) {
	for _, word := range words {
		if filepath.IsAbs(word) {
			s.addPath(file, word)
			continue
		}

		// A relative path may start at any directory above the file.
		for dir := filepath.Dir(file); len(dir) > 1 && strings.ContainsAny(word, "/."); dir = filepath.Dir(dir) {
			if path := filepath.Join(dir, word); s.created(path) && !within(file, path) {
				s.addPath(file, path)
			}
		}
		for _, kind := range []wire.ChangeKind{wire.ChangeUser, wire.ChangeGroup} {
			if i, ok := s.index[subject{kind, word}]; ok && s.host.Items[i].New && decide.IsServiceFile(file) {
				s.addUse(i, file)
			}
		}
	}
}

// addPath finds the new files and packages on the way that a path takes.
func (s referenceSurvey) addPath(user, path string) {
	if !filepath.IsAbs(path) {
		return
	}

	target, links := s.surroundings().targets.Follow(path)
	hops := slices.Concat(links, []string{target})
	for n, hop := range hops {
		if i, ok := s.packageOf[hop]; ok {
			s.addUse(i, user)
		}
		i, own := s.index[subject{wire.ChangeFile, hop}]
		switch {
		case !own:
		case !s.created(hop):
			if s.host.Items[i].Origin == decide.ThisStore && slices.ContainsFunc(hops[n:], s.created) && !missing(target) {
				addNeededLink(s.plan, i, user, path)
			}
			return // the undo decides where this link leads
		case !within(user, hop):
			s.addUse(i, user)
		}
	}
}

// addLinkOfCommand finds the new directory to which a command of the run has pointed a link. That
// link stays, so a site would lose its release, and might only answer 404.
func (s referenceSurvey) addLinkOfCommand(link string) {
	if modifiedAt(link).Before(time.Unix(0, s.sim.h.steps[0].time)) {
		return
	}
	target, hops := s.surroundings().targets.Follow(link)
	if !s.created(target) || within(link, target) || slices.ContainsFunc(hops, s.changedByRun) {
		return
	}
	if it := &s.host.Items[s.index[subject{wire.ChangeFile, target}]]; it.Dir {
		it.Add(dependency("the link " + link + " leads to it, and the undo cannot restore that link"))
	}
}

// addPackageAround finds the new package whose service loads a newer file, such as another site.
func (s referenceSurvey) addPackageAround(file string) {
	i, ok := s.index[subject{wire.ChangeFile, filepath.Dir(file)}]
	if !ok || !s.host.Items[i].New || !s.host.Items[i].Packaged || !isIncluded(file) {
		return
	}
	for _, name := range s.host.Items[i].Packages {
		if s.installed(name) {
			s.addUse(s.index[subject{wire.ChangePackage, name}], file)
		}
	}
}

func (s referenceSurvey) addUse(item int, user string) {
	s.host.Items[item].Add(dependency(user + " is newer than the run and uses it"))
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

	return modifiedAt(file).After(p.ended())
}

// addNeededLink finds a link that the run pointed elsewhere, if a newer file uses a path through it
// that its old target lacks.
func addNeededLink(p *plan, item int, user, path string) {
	link := &p.host.Items[item]
	old := p.sim.chains[subject{link.Kind, link.Name}][0].oldTarget()
	if old == "" {
		return
	}

	if target, _ := (usage.Links{link.Name: old}).Follow(path); missing(target) && !p.changesPath(target) {
		link.Add(dependency(user + " is newer than the run and uses " + path + ", which the old target lacks"))
	}
}

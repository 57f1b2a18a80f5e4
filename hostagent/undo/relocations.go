package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxMoveAge is how long before a link was made its target may have been moved away from there.
const maxMoveAge = time.Hour

// relocation is a place to which a change has pointed its readers.
type relocation struct {
	to    string
	from  []string // the places that it pointed to before, as far as they are known
	since int64    // when it took effect
	// release says that the place has a program, so that only databases and uploads are its data.
	release bool
}

// addRelocations finds the links and settings that the run pointed at another place, if that place
// has data which the earlier one lacks. A service would run well on the old data, so no later
// check would notice the loss.
func (p dataSurvey) addRelocations(ctx context.Context) {
	for it, chain := range p.undecided(wire.ChangeFile) {
		switch {
		case it.Absent || it.Dir || it.Name == "/etc/fstab" || resource.DecidesAccess(it.Kind, it.Name):
		case it.New && usage.InRelease(it.Name):
		case it.Link:
			p.addLinkedData(ctx, it, chain[0])
		case it.New && p.isBackup(chain):
		case rewrites(chain) && (!it.New || decide.IsConfig(it.Name)):
			old, _ := p.oldContent(chain)
			now := readStart(it.Name)
			p.addConfiguredData(ctx, it, chain, old, now)
			p.addStorageOption(it, old, now)
		}
	}
}

// isBackup reports whether a file is an unchanged copy of one that a service already read.
func (p dataSurvey) isBackup(chain []*entry) bool {
	source := chain[0].CopyOf
	if source == "" || p.created(source) || !files.SameContent(chain[0].After, chain[len(chain)-1].After) {
		return false
	}
	return slices.ContainsFunc(p.oldServicesOf(source), func(s *usage.Service) bool { return s.Paths[source] })
}

// rewrites reports whether any of the changes of a file may have changed its content.
func rewrites(chain []*entry) bool {
	return slices.ContainsFunc(chain, func(e *entry) bool { return !e.Metadata })
}

// mayHaveData reports whether a path exists and is not the system's, configuration or a log.
func mayHaveData(path string) bool {
	ofSystem := usage.IsShared(path) || (within(path, "/usr") && !within(path, "/usr/local"))
	return !ofSystem && !decide.IsConfig(path) && !isLog(path) && usage.Stat(path) != nil
}

// effectiveSince returns when the run next started or reloaded a service after a time, or that
// time.
func (p dataSurvey) effectiveSince(changed int64) int64 {
	starts := func(e *entry) bool {
		ofService := e.Kind == wire.ChangeUnit || e.Kind == wire.ChangeRestart || e.Kind == wire.ChangeReload
		return ofService && system.Runs(e.After)
	}
	for _, s := range p.sim.h.steps {
		if s.time >= changed && slices.ContainsFunc(s.entries, starts) {
			return s.time
		}
	}
	return changed
}

func (p dataSurvey) addLinkedData(ctx context.Context, it *decide.Item, first *entry) {
	target, _ := usage.Follow(it.Name)
	if !mayHaveData(target) || p.created(filepath.Dir(it.Name)) {
		return
	}

	r := relocation{to: target, from: []string{it.Name}, since: p.effectiveSince(it.Time)}
	r.release = usage.InRelease(it.Name) || usage.IsRelease(target)
	if old := first.oldTarget(); old != "" && !first.Dangling {
		if resolved, _ := usage.Follow(old); resolved == target {
			return
		}
		r.from = append(r.from, old)
	}

	switch {
	case (it.New || first.Doubt == doubtVanished) && p.replacesMovedData(ctx, it, r):
		it.Add(newerData("it leads to data that may have been moved from here to " + target))
	case !it.New && p.losesData(ctx, it.Name, r):
		it.Add(newerData("it leads to " + target + ", which may have newer data"))
	case first.oldTarget() != "":
		if found := p.newerLinkedData(ctx, r, first.oldTarget()); found != "" {
			it.Add(newerData("its old target does not lead to the newer data in " + found))
		} else if p.hasLostPart(first.oldTarget()) {
			it.Add(newerData("the run took files out of its old target that cannot be restored"))
		}
	}
}

// hasLostPart reports whether the run removed an entry of a directory for good, other than a cache
// or a log.
func (p dataSurvey) hasLostPart(dir string) bool {
	dir, _ = usage.Follow(dir)
	return slices.ContainsFunc(p.host.Items, func(it decide.Item) bool {
		isDisposable := usage.IsCache(filepath.Base(it.Name)) || isLog(it.Name)
		return it.Lost() && within(it.Name, dir) && !isDisposable
	})
}

// isUpload reports whether a path in a release is where applications store users' files.
func isUpload(path string) bool {
	return slices.ContainsFunc(strings.Split(filepath.Dir(path), "/"), func(name string) bool {
		return slices.Contains([]string{"attachments", "media", "upload", "uploads"}, name)
	})
}

// replacesMovedData reports whether a new link seems to stand where its target was. The move itself
// is not recorded if a command made it outside the tracked directories.
func (p dataSurvey) replacesMovedData(ctx context.Context, link *decide.Item, r relocation) bool {
	if within(link.Name, "/etc") || !p.hasOtherFiles(ctx, r.to) {
		return false
	}
	if usage.IsStateDir(link.Name) || p.expectedByOldService(link.Name) {
		return true
	}

	st := usage.Stat(r.to)
	if st == nil || !usage.IsDir(r.to) {
		return false
	}

	// Renaming a directory changes its status, but not its modification time.
	age := time.Duration(link.Time - st.Ctim.Nano())
	renamed := st.Ctim != st.Mtim && age >= 0 && age < maxMoveAge && !p.changedByRun(r.to)
	sameName := filepath.Base(link.Name) == filepath.Base(r.to)
	return (sameName && renamed) || p.hasNewerData(ctx, r, p.processes(), nil)
}

// hasOtherFiles reports whether there is a file at or below a path that the run did not create.
func (p dataSurvey) hasOtherFiles(ctx context.Context, path string) bool {
	existed := slices.ContainsFunc(p.host.Items, func(it decide.Item) bool {
		return it.Kind == wire.ChangeFile && !it.New && !it.Dir && !it.Absent && within(it.Name, path)
	})
	return existed || p.findData(ctx, path, func(string, *unix.Stat_t) bool { return true }) != ""
}

// expectedByOldService reports whether a service named a path before the run.
func (p dataSurvey) expectedByOldService(path string) bool {
	namedBefore := func(file string) bool {
		chain := p.sim.chains[subject{wire.ChangeFile, file}]
		if !rewrites(chain) {
			return !p.created(file)
		}
		old, _ := p.oldContent(chain)
		return slices.ContainsFunc(decide.Words(old), func(word string) bool { return within(word, path) })
	}
	return slices.ContainsFunc(p.oldServicesOf(path), func(s *usage.Service) bool {
		return slices.ContainsFunc(s.NamedIn[path], namedBefore)
	})
}

func (p dataSurvey) addConfiguredData(ctx context.Context, it *decide.Item, chain []*entry, old, now []byte) {
	// The name of a database has an extension, and a zero byte shows that the file is binary.
	mayMatter := func(line string) bool {
		return strings.Contains(line, "/") || strings.Contains(line, ".") || strings.Contains(line, "\x00")
	}
	if len(p.namedPaths(it.Name, decide.LinesOnlyIn(now, old, mayMatter))) == 0 {
		return
	}
	before, after := p.namedPaths(it.Name, old), p.namedPaths(it.Name, now)
	dropped := slices.DeleteFunc(slices.Clone(before), func(path string) bool {
		_, kept := slices.BinarySearch(after, path)
		return kept || usage.IsShared(path) || decide.IsConfig(path) || isLog(path) || usage.IsRuntime(path)
	})
	shown := func(path string) string {
		if p.sim.hidesDiff(chain[0]) {
			return "a path"
		}
		return path
	}

	if at := slices.IndexFunc(dropped, p.movedAway); at >= 0 {
		it.Add(newerData("its old content names " + shown(dropped[at]) + ", which a command has moved or removed"))
		return
	}

	for _, path := range after {
		if _, known := slices.BinarySearch(before, path); known {
			continue
		}
		target, _ := usage.Follow(path)
		if !mayHaveData(target) {
			continue
		}

		from := predecessors(target, dropped)
		if at := slices.IndexFunc(from, func(old string) bool { return p.removedSince(old, it.Time) }); at >= 0 {
			it.Add(newerData("its old content names " + shown(from[at]) + ", which does not exist now"))
			return
		}

		r := relocation{to: target, from: from, since: p.effectiveSince(it.Time), release: usage.IsRelease(target)}
		if p.losesData(ctx, it.Name, r) {
			it.Add(newerData("it names " + shown(path) + ", which may have data that the earlier location lacks"))
			return
		}
	}
}

// movedAway reports whether a command of the run has moved or removed a path, which is still gone.
func (p dataSurvey) movedAway(path string) bool {
	vanished := func(e *entry) bool { return e.Doubt == doubtVanished }
	return slices.ContainsFunc(p.sim.chains[subject{wire.ChangeFile, path}], vanished) && missing(path)
}

// predecessors returns the dropped paths whose place a new one may have taken. A database takes
// that of one of its own type, if there is any. The other types may never have existed.
func predecessors(path string, dropped []string) []string {
	sameType := func(old string) bool { return filepath.Ext(old) == filepath.Ext(path) }
	if !usage.IsDatabase(path) || !slices.ContainsFunc(dropped, sameType) {
		return dropped
	}
	return slices.DeleteFunc(slices.Clone(dropped), func(old string) bool { return usage.IsDatabase(old) && !sameType(old) })
}

// namedPaths returns the sorted absolute paths in the content of a file. The name of a database
// may be relative to the working directory of a service that reads the file.
func (p dataSurvey) namedPaths(file string, content []byte) (paths []string) {
	for _, word := range decide.Words(content) {
		switch {
		case filepath.IsAbs(word):
			paths = append(paths, filepath.Clean(word))
		case usage.IsDatabase(word):
			for _, s := range p.oldServicesOf(file) {
				for _, process := range s.Processes {
					paths = append(paths, filepath.Join("/", process.Dir, word))
				}
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// losesData reports whether the readers of a file would lose data if it no longer named a place.
func (p dataSurvey) losesData(ctx context.Context, file string, r relocation) bool {
	if len(r.from) > 0 {
		return p.movedData(ctx, r) || p.hasNewerData(ctx, r, p.processes(), nil)
	}

	// The file may override a default, or merely name the data of another service, as for a backup.
	if !usage.IsDir(r.to) && !usage.IsDatabase(r.to) {
		return false
	}
	if p.expectedByOldService(r.to) { // it only repeats another setting
		return false
	}
	return slices.ContainsFunc(p.oldServicesOf(file), func(s *usage.Service) bool {
		return p.hasNewerData(ctx, r, s.Processes, s.Users)
	})
}

// movedData reports whether the new place has files and an earlier one has none.
func (p dataSurvey) movedData(ctx context.Context, r relocation) bool {
	movable := usage.IsDir(r.to) || usage.IsDatabase(r.to)
	return movable && slices.ContainsFunc(r.from, p.vacated) && p.hasOtherFiles(ctx, r.to)
}

// vacated reports whether a path is gone from its directory or empty, and stays so after the undo.
func (p dataSurvey) vacated(path string) bool {
	dir := filepath.Dir(path)
	gone := dir != "/" && usage.IsDir(dir) && missing(path) // many words that look like paths are URLs
	if !gone && !usage.IsEmptyDir(path) {
		return false
	}

	refilled := slices.ContainsFunc(p.host.Items, func(it decide.Item) bool { return within(it.Name, path) && !it.Stays() })
	i, own := p.index[subject{wire.ChangeFile, path}]
	lost := own && p.host.Items[i].Lost()
	return lost || (!refilled && !p.changesPath(path))
}

// removedSince reports whether a path that the undo does not restore may have been removed after a
// time. The nearest directory above it has then changed since.
func (p dataSurvey) removedSince(path string, since int64) bool {
	if !missing(path) || p.changesPath(path) {
		return false
	}

	dir := filepath.Dir(path)
	for dir != "/" && missing(dir) {
		dir = filepath.Dir(dir)
	}
	st := usage.Stat(dir)
	return dir != "/" && st != nil && st.Mtim.Nano() > since // many words that look like paths are URLs
}

// hasNewerData reports whether one of the processes keeps data at the new place, or a file there
// was written since. If owners are given, only their files count.
func (p dataSurvey) hasNewerData(ctx context.Context, r relocation, processes []usage.Process, owners []string) bool {
	isDataDir := usage.IsDataDir(r.to) || slices.ContainsFunc(r.from, usage.IsDataDir)
	if !r.release && anyWritesTo(processes, r.to, isDataDir) {
		return true
	}

	newer := func(path string, st *unix.Stat_t) bool {
		isData := !isLog(path) && (!r.release || usage.IsDatabase(path) || isUpload(strings.TrimPrefix(path, r.to)))
		owned := len(owners) == 0 || slices.Contains(owners, p.accounts.UserNames[st.Uid])
		return isData && owned && (st.Mtim.Nano() > r.since || p.changedByRun(path))
	}
	return p.findData(ctx, r.to, newer) != ""
}

package undo

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// Bounds of the search of one data directory. One with more entries counts as having newer data.
const (
	maxDataEntries = 200000
	maxDataDepth   = 64
)

// maxLinkDepth bounds the search of a release for links to shared data.
const maxLinkDepth = 4

// dataSurvey is the part of a plan that finds the changes whose reversal would separate a service
// from its data.
type dataSurvey struct{ *plan }

// fileTest selects regular files.
type fileTest func(path string, st *unix.Stat_t) bool

// findData returns a regular file at or below root that passes a test and is not as the run wrote
// it, or "". If the search is incomplete, it returns root.
func (p dataSurvey) findData(ctx context.Context, root string, test fileTest) (found string) {
	examine := func(path string) {
		if found != "" || usage.IsRuntime(path) || p.asWritten(path) {
			return
		}
		if st := usage.Stat(path); st != nil && st.Mode&unix.S_IFMT == unix.S_IFREG && test(path, st) {
			found = path
		}
	}

	examine(root)
	complete := usage.Walk(ctx, root, maxDataDepth, maxDataEntries, func(path string, e fs.DirEntry) bool {
		examine(path)
		return found == "" && !usage.IsCache(e.Name()) && e.Name() != "node_modules"
	})
	if found == "" && !complete {
		return root
	}
	return found
}

// writesTo reports whether a process keeps data at or below root. It has a file open for writing,
// or it works in a data directory or beside a database, as Redis does while its data is in memory.
func writesTo(process *usage.Process, root string, isDataDir bool) bool {
	inDataDir := isDataDir && within(process.Dir, root)
	besideDatabase := usage.IsDatabase(root) && process.Dir == filepath.Dir(root) && usage.IsStateDir(process.Dir)
	if (inDataDir || besideDatabase) && !process.Terminal {
		return true
	}
	return slices.ContainsFunc(process.Writes, func(file string) bool {
		return within(file, root) && !isLog(file) && !usage.IsRuntime(file)
	})
}

func anyWritesTo(processes []usage.Process, root string, isDataDir bool) bool {
	return slices.ContainsFunc(processes, func(process usage.Process) bool { return writesTo(&process, root, isDataDir) })
}

// addStorageOption finds a file in which the run changed how a service stores its data, if that
// service has been running with the change.
func (p dataSurvey) addStorageOption(it *decide.Item, old, now []byte) {
	if !decide.IsConfig(it.Name) {
		return
	}
	option := decide.ChangedStorageOption(old, now)
	if option == "" {
		return
	}

	hasData := func(process usage.Process) bool {
		inDataDir := !usage.IsShared(process.Dir) && usage.IsDataDir(process.Dir)
		return inDataDir || slices.ContainsFunc(process.Writes, usage.IsDatabase)
	}
	for _, s := range p.oldServicesOf(it.Name) {
		if slices.ContainsFunc(s.Processes, hasData) {
			it.Add(newerData("the run changed its option " + option + ", and with the old value " + s.Name + " may not find its present data"))
			return
		}
	}
}

// addHiddenFiles finds a mount whose reversal would hide newer files.
func (p dataSurvey) addHiddenFiles(ctx context.Context) {
	for it, chain := range p.undecided(wire.ChangeMount) {
		last := chain[len(chain)-1]
		if !system.HidesFiles(last.After, chain[0].Before) {
			continue
		}

		point, _ := usage.Follow(it.Name)
		// A file that was moved here has kept its modification time.
		newer := func(_ string, st *unix.Stat_t) bool { return st.Ctim.Nano() > chain[0].step.time }
		if p.inUseByOldService(point) || p.findData(ctx, point, newer) != "" {
			it.Add(newerData("reversing it would hide data that may have been written there since"))
		}
	}
}

// inUseByOldService reports whether a service that the undo does not stop keeps data in a
// directory.
func (p dataSurvey) inUseByOldService(dir string) bool {
	return slices.ContainsFunc(p.processes(), func(process usage.Process) bool {
		isDataDir := within(process.Dir, dir) && usage.IsDataDir(process.Dir)
		return writesTo(&process, dir, isDataDir) && !p.addsService(decide.UnitName(process.Unit))
	})
}

// addOwnedData finds the new owner of a directory, and the new user of a service, if that user has
// files there whose owner the undo does not restore.
func (p dataSurvey) addOwnedData(ctx context.Context) {
	searched := map[string]bool{}
	for it, chain := range p.undecided(wire.ChangeFile) {
		if decide.IsServiceFile(it.Name) {
			p.addServiceUser(it, chain)
		}

		oldOwner := files.Owner(chain[0].Before)
		owner := files.Owner(chain[len(chain)-1].After)
		if !it.Dir || it.New || oldOwner == 0 || owner == oldOwner || usage.IsShared(it.Name) {
			continue
		}
		searched[it.Name] = true
		if searched[filepath.Dir(it.Name)] {
			continue
		}

		written := func(path string, st *unix.Stat_t) bool {
			return st.Uid == owner && st.Mtim.Nano() > it.Time && !p.changedByRun(path)
		}
		if found := p.findData(ctx, it.Name, written); found == it.Name {
			it.Add(newerData("it has too many files to rule out that its new owner needs it"))
		} else if found != "" {
			it.Add(newerData(found + " was written since the run, and stays with the new owner"))
		}
	}
}

// addServiceUser finds a unit file that changed User= if the service's files stay with that user,
// as they do after a chown command.
func (p dataSurvey) addServiceUser(it *decide.Item, chain []*entry) {
	old, _ := p.oldContent(chain)
	users := usage.UnitUsers(string(readStart(it.Name)))
	if len(users) == 0 || slices.Equal(users, usage.UnitUsers(string(old))) {
		return
	}

	if p.sim.h.isUndo() { // the service has run as the other user, perhaps with other files
		return
	}

	user := users[len(users)-1]
	for _, s := range p.oldServicesOf(it.Name) {
		unprivileged := func(name string) bool { return name != user && name != "root" }
		if user == "root" || !slices.ContainsFunc(usage.UnitUsers(s.Unit+string(old)), unprivileged) {
			continue
		}

		// systemd gives the directories that it manages to the user at each start.
		managed := slices.Contains(decide.Words([]byte(s.Unit)), "StateDirectory")
		for _, path := range s.SortedPaths() {
			st := usage.Stat(path)
			owned := st != nil && p.accounts.UserNames[st.Uid] == user && !usage.IsRuntime(path) && !usage.InRelease(path)
			followsUser := p.asWritten(path) || (managed && within(path, "/var/lib"))
			if owned && !followsUser {
				it.Add(newerData("the files of its service belong to its new user"))
				return
			}
		}
	}
}

// addJournaledData finds a database whose newer rows are in its write-ahead log. SQLite leaves the
// file itself unchanged until a checkpoint.
func (p dataSurvey) addJournaledData() {
	for it, chain := range p.undecided(wire.ChangeFile) {
		if it.Dir || it.Absent || !rewrites(chain) {
			continue
		}
		log := it.Name + "-wal"
		if st := usage.Stat(log); st != nil && st.Size > 0 && st.Mtim.Nano() > it.Time && !p.asWritten(log) {
			finding := newerData("it has newer data in " + log)
			if it.New {
				finding = decide.Note(writtenByService)
			}
			it.Add(finding)
		}
	}
}

// newerLinkedData returns a newer file that a release reaches through a link, where the old release
// has another directory or file. Otherwise it returns "".
func (p dataSurvey) newerLinkedData(ctx context.Context, r relocation, old string) (found string) {
	newer := func(path string, st *unix.Stat_t) bool { return !isLog(path) && st.Mtim.Nano() > r.since }
	usage.Walk(ctx, r.to, maxLinkDepth, maxDataEntries, func(path string, e fs.DirEntry) bool {
		if found == "" && e.Type() == fs.ModeSymlink {
			target, _ := usage.Follow(path)
			earlier, _ := usage.Follow(filepath.Join(old, strings.TrimPrefix(path, r.to)))
			moved := target != earlier && !within(target, r.to) && !missing(earlier)
			if moved && mayHaveData(target) {
				found = p.findData(ctx, target, newer)
			}
		}
		return found == "" && e.Name() != "node_modules"
	})
	return found
}

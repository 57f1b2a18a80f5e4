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

// keepForData makes an item a conflict because restoring it would separate a service from its data.
func keepForData(it *decide.Item, data, why string) {
	it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: why}
	it.Data = data
	it.Binds = true
}

// addEnabledData keeps a file in which the run changed how a service stores the data that it is
// writing. The option has the name of a database, as appendonly has in Redis, or is for encryption.
// Or it loads a plugin, on which a task with unknown effects may have made that data depend.
func (p dataSurvey) addEnabledData(it *decide.Item, chain []*entry) {
	if it.Obstacle != nil || !decide.IsConfig(it.Name) {
		return
	}

	old, _ := p.oldContent(chain)
	options := decide.ChangedOptions(old, readStart(it.Name))
	encrypts := slices.ContainsFunc(options, decide.IsEncryptionOption)
	mayUsePlugin := p.sim.req.UnknownEffects && slices.ContainsFunc(options, decide.IsPluginOption)
	affected := func(file string) bool {
		stem, _, _ := strings.Cut(filepath.Base(file), ".")
		chosen := usage.IsDatabase(file) && slices.Contains(options, stem)
		return chosen || ((encrypts || mayUsePlugin) && mayHaveData(file) && !usage.IsRuntime(file))
	}
	for _, process := range p.processes() {
		at := slices.IndexFunc(process.Writes, affected)
		runsIt := func(s *usage.Service) bool { return s.Name == decide.UnitName(process.Unit) }
		if at >= 0 && slices.ContainsFunc(p.oldServicesOf(it.Name), runsIt) {
			data := filepath.Dir(process.Writes[at])
			keepForData(it, data, "its service has data in "+data+" that it may not read with the old settings")
			return
		}
	}
}

// addNewerTables keeps a file in which the run changed how MariaDB maps the names of tables to
// files, if a table was defined since.
func (p dataSurvey) addNewerTables(ctx context.Context, it *decide.Item, chain []*entry) {
	if it.Obstacle != nil || filepath.Ext(it.Name) != ".cnf" {
		return
	}

	old, _ := p.oldContent(chain)
	now := readStart(it.Name)
	mapsNames := func(option string) bool { return strings.ReplaceAll(option, "-", "_") == "lower_case_table_names" }
	if !slices.ContainsFunc(append(decide.ChangedOptions(old, now), decide.ChangedOptions(now, old)...), mapsNames) {
		return
	}

	newer := func(path string, st *unix.Stat_t) bool {
		return filepath.Ext(path) == ".frm" && st.Mtim.Nano() > it.Time
	}
	for _, dir := range dataDirs(p.oldServicesOf(it.Name)) {
		if found := p.findData(ctx, dir, newer); found != "" {
			keepForData(it, dir, "with the old settings, its service may not find the newer table in "+found)
			return
		}
	}
}

// addHiddenFiles keeps a file system mounted or unmounted if reversing that would hide newer files.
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
			keepForData(it, point, "reversing it would hide data that may have been written there since")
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

// addOwnedData keeps the new owner of a directory, and the new user of a service, if that user has
// files there whose owner the undo does not restore.
func (p dataSurvey) addOwnedData(ctx context.Context) {
	searched := map[string]bool{}
	for it, chain := range p.undecided(wire.ChangeFile) {
		if decide.IsServiceFile(it.Name) {
			p.addServiceUser(it, chain)
		}

		oldOwner := files.Owner(chain[0].Before)
		owner := files.Owner(chain[len(chain)-1].After)
		if !it.Dir || it.NewOwner == "" || oldOwner == 0 || owner == oldOwner || usage.IsShared(it.Name) {
			continue
		}
		searched[it.Name] = true
		if searched[filepath.Dir(it.Name)] {
			continue
		}

		written := func(_ string, st *unix.Stat_t) bool { return st.Uid == owner && st.Mtim.Nano() > it.Time }
		if found := p.findData(ctx, it.Name, written); found == it.Name {
			keepForData(it, it.Name, "it has too many files to rule out that its new owner needs it")
		} else if found != "" {
			keepForData(it, it.Name, found+" was written since the run, and stays with the new owner")
		}
	}
}

// addServiceUser keeps a unit file that changed User= if the service's files stay with that user,
// as they do after a chown command.
func (p dataSurvey) addServiceUser(it *decide.Item, chain []*entry) {
	old, _ := p.oldContent(chain)
	users := usage.UnitUsers(string(readStart(it.Name)))
	if len(users) == 0 || slices.Equal(users, usage.UnitUsers(string(old))) {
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
				keepForData(it, path, "the files of its service belong to its new user")
				return
			}
		}
	}
}

// addJournaledData keeps a database whose newer rows are in its write-ahead log. SQLite leaves the
// file itself unchanged until a checkpoint.
func (p dataSurvey) addJournaledData() {
	for it, chain := range p.undecided(wire.ChangeFile) {
		if it.Dir || it.Absent || !rewrites(chain) {
			continue
		}
		log := it.Name + "-wal"
		if st := usage.Stat(log); st != nil && st.Size > 0 && st.Mtim.Nano() > it.Time && !p.asWritten(log) {
			keepForData(it, it.Name, "it has newer data in "+log)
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

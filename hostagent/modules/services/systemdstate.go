package services

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/dbus"
	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
)

// unitDirs are where systemd looks for units, systemd.unit(5). The links that
// enable a unit are in directories below them.
var unitDirs = []string{
	"/etc/systemd/system.control", "/run/systemd/system.control", "/run/systemd/transient", "/run/systemd/generator.early",
	"/etc/systemd/system", "/etc/systemd/system.attached", "/run/systemd/system", "/run/systemd/system.attached", "/run/systemd/generator",
	"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system", "/run/systemd/generator.late",
}

// maxFileStates bounds the cached states.
const maxFileStates = 1024

// fileStates caches the states of unit files while systemd's directories are unchanged.
// systemd takes milliseconds to answer.
var fileStates unitFiles

type unitFiles struct {
	sync.Mutex // guards what follows
	dirs       *hostenv.Files
	links      *hostenv.Files // the directories of links, as they were at dirsStamp
	dirsStamp  uint64
	linksStamp uint64
	known      map[string]fileState
}

type fileState struct {
	entries         []string // see entriesOfUnit
	identity, state string
}

// fileState is whether the unit is enabled on the disk, false where systemd cannot
// be asked.
func (u *unit) fileState() (string, bool) {
	if !plainSystemctl(u.Env, u.systemctl[0]) {
		return "", false
	}
	name := u.name
	if !UnitSuffixes[filepath.Ext(name)] {
		name += ".service"
	}
	fragment, _ := u.status.Str("FragmentPath")
	dropIns, _ := u.status.Str("DropInPaths")
	s := &fileStates
	s.Lock()
	defer s.Unlock()
	s.refresh()
	k, known := s.known[name]
	if !known {
		k.entries = entriesOfUnit(name)
	}
	files := append(strings.Fields(dropIns), fragment)
	for _, entry := range k.entries {
		inside, _ := os.ReadDir(entry)
		files = append(files, entry)
		for _, e := range inside {
			files = append(files, entry+"/"+e.Name())
		}
	}
	id := native.Identities(files)
	if known && k.identity == id {
		return k.state, true
	}
	saved := native.NewUnitAnswer(u.Answers(), "is-enabled "+name, fmt.Sprint(id, s.dirsStamp, s.linksStamp))
	state, ok := saved.Load()
	if !ok {
		var err error
		if state, err = dbus.FileState(name); err != nil {
			return "", false
		}
		saved.Save(state)
	}
	if len(s.known) < maxFileStates {
		s.known[name] = fileState{k.entries, id, state}
	}
	return state, true
}

// entriesOfUnit lists the files and drop-in directories that may have a unit's [Install] section.
// They count before systemd has loaded them.
func entriesOfUnit(name string) (files []string) {
	names := []string{name}
	if template, _, ok := strings.Cut(name, "@"); ok {
		names = append(names, template+"@"+filepath.Ext(name))
	}
	for _, dir := range unitDirs {
		for _, n := range names {
			for _, path := range []string{dir + "/" + n, dir + "/" + n + ".d"} {
				if _, err := os.Lstat(path); err == nil {
					files = append(files, path)
				}
			}
		}
	}
	return files
}

// linkDirs lists the directories of the links that enable units.
func linkDirs() (found []string) {
	for _, dir := range unitDirs {
		f, err := os.Open(dir)
		if err != nil {
			continue
		}
		names, _ := f.Readdirnames(-1)
		_ = f.Close()
		for _, name := range names {
			if kind := filepath.Ext(name); kind == ".wants" || kind == ".requires" || kind == ".upholds" {
				found = append(found, dir+"/"+name)
			}
		}
	}
	slices.Sort(found)
	return found
}

// refresh empties the cache when a unit or link was added or removed. The caller holds the
// lock.
func (s *unitFiles) refresh() {
	if s.dirs == nil {
		s.dirs = hostenv.NewFiles(unitDirs...)
	}
	dirs := s.dirs.Stamp()
	if s.links != nil && dirs == s.dirsStamp && s.links.Stamp() == s.linksStamp {
		return
	}
	s.links, s.dirsStamp = hostenv.NewFiles(linkDirs()...), dirs
	s.linksStamp = s.links.Stamp()
	s.known = map[string]fileState{}
}

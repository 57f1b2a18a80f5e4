package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
	"volant/internal/fileio"
	"volant/wire"
)

const (
	dpkgStatus  = "/var/lib/dpkg/status"
	dpkgJournal = "/var/lib/dpkg/updates"
)

// rpmFiles are the usual places of rpm's database.
var rpmFiles = []string{
	"/var/lib/rpm/rpmdb.sqlite", "/usr/lib/sysimage/rpm/rpmdb.sqlite", "/usr/lib/sysimage/rpm/Packages.db", "/var/lib/rpm/Packages.db",
	"/var/lib/rpm/Packages",
}

// rpmKeys is the name under which rpm lists all signing keys. Each key is a package of its own here, named with its
// version. The common name is still read, because undo data of 0.3.0 has it.
const rpmKeys = "gpg-pubkey"

// Statuses of dpkg.
const (
	statusInstalled = "installed"
	statusConfig    = "config-files"
)

// packageState is an installed package. Its name is NAME.ARCH for rpm, and for dpkg NAME, with :ARCH if that is foreign.
type packageState struct {
	RPM     bool
	Status  string
	Version string // for rpm, all that are installed
	Held    bool
	// Manager is the name of an otherManager, or empty.
	Manager string `cbor:",omitempty"`
	// conffiles are the digests of the configuration files as packaged, by path.
	conffiles map[string]string
}

type packageList map[string]packageState

func (l packageList) state(name string) resource.State {
	p, ok := l[name]
	if !ok {
		return resource.State{}
	}
	summary := p.Version
	switch {
	case p.Status == statusConfig:
		summary = wire.SummaryConfigOnly
	case p.Status != statusInstalled:
		summary += ", " + p.Status
	}
	if p.Held {
		summary += ", held"
	}
	return resource.State{Data: encode(p), Summary: summary}
}

func parseDpkg(status string) packageList {
	type entry struct {
		name, arch string
		packageState
	}
	var entries []entry
	own := ""
	for paragraph := range strings.SplitSeq(status, "\n\n") {
		var e entry
		field := ""
		for line := range strings.SplitSeq(paragraph, "\n") {
			if strings.HasPrefix(line, " ") {
				if field == "Conffiles" && !strings.HasSuffix(line, " remove-on-upgrade") { // such a file may be another package's
					line = strings.TrimSuffix(line[1:], " obsolete")
					if i := strings.LastIndexByte(line, ' '); i > 0 {
						e.conffiles[line[:i]] = line[i+1:]
					}
				}
				continue
			}
			var text string
			field, text, _ = strings.Cut(line, ":")
			text = strings.TrimSpace(text)
			switch field {
			case "Package":
				e.name = text
			case "Architecture":
				e.arch = text
			case "Version":
				e.Version = text
			case "Conffiles":
				e.conffiles = map[string]string{}
			case "Status":
				e.Held, e.Status = strings.HasPrefix(text, "hold "), text[strings.LastIndexByte(text, ' ')+1:]
			}
		}
		if e.name == "dpkg" {
			own = e.arch
		}
		if e.name != "" && e.Status != "not-installed" {
			entries = append(entries, e)
		}
	}
	list := packageList{}
	for _, e := range entries {
		if e.arch != own && e.arch != "all" {
			e.name += ":" + e.arch
		}
		if e.Status == statusConfig {
			e.Version = ""
		}
		if strings.HasPrefix(e.Status, "triggers-") {
			e.Status = statusInstalled
		}
		list[e.name] = e.packageState
	}
	return list
}

// packageCache keeps a list while the files of its database are unchanged.
type packageCache struct {
	sync.Mutex // guards what follows
	ids        [2]fileid.ID
	list       packageList
}

var dpkgCache, rpmCache packageCache

func (c *packageCache) get(ids [2]fileid.ID, read func() (packageList, error)) (packageList, error) {
	if ids[0] == (fileid.ID{}) {
		return nil, nil
	}
	c.Lock()
	defer c.Unlock()
	if ids != c.ids {
		keys := [2]fileid.ID{ids[0].Key(), ids[1].Key()}
		list, err := read()
		if err != nil {
			return nil, err
		}
		c.ids, c.list = keys, list
	}
	return c.list, nil
}

func readDpkg() (packageList, error) {
	return dpkgCache.get([2]fileid.ID{fileid.Stat(dpkgStatus)}, func() (packageList, error) {
		status, err := readSmall(dpkgStatus)
		return parseDpkg(string(status.Data)), err
	})
}

func readRPM(ctx context.Context) (packageList, error) {
	var ids [2]fileid.ID
	for _, file := range rpmDatabases() {
		if ids[0] = fileid.Stat(file); ids[0] != (fileid.ID{}) {
			if log := fileid.Stat(file + "-wal"); log.Size > 0 {
				ids[1] = log
			}
			break
		}
	}
	return rpmCache.get(ids, func() (packageList, error) {
		out, err := query(ctx, "rpm", "-qa", "--nodigest", "--nosignature", "--qf", `%{NAME}%|ARCH?{.%{ARCH}}| %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\n`)
		list := packageList{}
		for _, line := range slices.Sorted(strings.Lines(out)) {
			name, version, _ := strings.Cut(strings.TrimSpace(line), " ")
			if name == rpmKeys {
				list[name+"-"+version] = packageState{RPM: true, Status: statusInstalled, Version: version}
			}
			list[name] = packageState{RPM: true, Status: statusInstalled, Version: strings.TrimSpace(list[name].Version + " " + version)}
		}
		return list, err
	})
}

// InstalledPackages describes the packages of dpkg and rpm, by NAME or NAME:ARCH. A description starts
// with the version. Nothing of dpkg's database stays in memory.
func InstalledPackages(ctx context.Context) (map[string]string, error) {
	status, errDpkg := readSmall(dpkgStatus)
	rpm, errRPM := readRPM(ctx)
	all := map[string]string{}
	for _, list := range []packageList{parseDpkg(string(status.Data)), rpm} {
		for name, p := range list {
			if strings.HasPrefix(name, rpmKeys+"-") {
				continue
			}
			if i := strings.LastIndexByte(name, '.'); p.RPM && i > 0 {
				name = name[:i] + ":" + name[i+1:]
			}
			all[name] = fmt.Sprintf("%s %s %t", p.Version, p.Status, p.Held)
		}
	}
	return all, errors.Join(errDpkg, errRPM)
}

func surveyPackages(ctx context.Context) (changed func() []resource.Observation, release func()) {
	if os.Geteuid() != 0 { // what changes is somebody else's doing
		return func() []resource.Observation { return nil }, func() {}
	}
	// dpkg replaces its database by renaming, so the open file keeps the old state without being read.
	status, _ := fileio.Open(dpkgStatus) // most hosts without it have no dpkg
	var id fileid.ID
	if info, err := status.Stat(); err == nil {
		id = fileid.Of(info)
	}
	pending, _ := os.ReadDir(dpkgJournal)
	oldRPM, errRPM := readRPM(ctx)
	oldOthers, errOthers := readOthers()
	return func() (list []resource.Observation) {
		if now := fileid.Stat(dpkgStatus); status != nil && now != id {
			text, err1 := readAll(io.NewSectionReader(status, 0, maxText+1))
			after, err2 := readDpkg()
			if info, err := status.Stat(); err != nil || fileid.Of(info).Mtime != id.Mtime || len(pending) > 0 {
				err1 = errors.New("dpkg's database was being changed when the task started")
			}
			list = comparePackages(parseDpkg(string(text)), after, errors.Join(err1, err2))
		}
		after, err := readRPM(context.WithoutCancel(ctx)) // an interrupted task has changes too
		if errRPM == nil || err == nil {
			list = append(list, comparePackages(oldRPM, after, errors.Join(errRPM, err))...)
		}
		others, err := readOthers()
		if errOthers == nil || err == nil {
			list = append(list, comparePackages(oldOthers, others, errors.Join(errOthers, err))...)
		}
		return list
	}, func() { _ = status.Close() }
}

func comparePackages(before, after packageList, err error) (list []resource.Observation) {
	if err != nil {
		return []resource.Observation{{Kind: wire.ChangePackage, Name: "*", After: resource.State{Data: []byte("?"), Summary: "unknown"}, Unrestorable: fmt.Sprint(err)}}
	}
	names := map[string]bool{}
	for _, pair := range [][2]packageList{{before, after}, {after, before}} {
		for name, p := range pair[0] {
			if q := pair[1][name]; p.Status != q.Status || p.Version != q.Version || p.Held != q.Held {
				names[name] = true
			}
		}
	}
	delete(names, rpmKeys)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		o := resource.Observation{Kind: wire.ChangePackage, Name: name, Before: before.state(name), After: after.state(name)}
		if o.Unrestorable = irreversible(after[name], before[name]); o.Unrestorable == "" {
			o.After.Extra = encode(after[name].digests())
		}
		list = append(list, o)
	}
	return list
}

// irreversible says why a package cannot be taken from one state to another; it is empty if it can.
func irreversible(from, to packageState) string {
	switch {
	case from.Manager != "" && to.Status == "":
		return "packages of " + from.Manager + " are not removed; its files and accounts stay too"
	case to.Status == "", to.Status == statusConfig && from.Status != "", onlyHold(from, to):
		return ""
	case from.Status == "" || from.Status == statusConfig:
		return "removed packages are not installed again"
	}
	return "upgrades and downgrades are not reversed"
}

func onlyHold(from, to packageState) bool {
	return from.Status == to.Status && from.Version == to.Version
}

package decide

import (
	"maps"
	"path"
	"slices"
	"strings"

	"volant/wire"
)

// service is a service that the run installed, enabled or started.
type service struct {
	parts    []int    // its state, and its new unit files and links
	mentions []string // of its unit files
	created  bool     // its unit file is new
	pkg      int      // the new package that has it, or -1
	kept     bool
}

var unitSuffixes = []string{".service", ".socket", ".timer", ".path"}

func isUnit(name string) bool { return slices.Contains(unitSuffixes, path.Ext(name)) }

// UnitName returns the name that a service shares with its instances, sockets, timers and init
// script.
func UnitName(name string) string {
	name = path.Base(name)
	if isUnit(name) {
		name = strings.TrimSuffix(name, path.Ext(name))
	}
	name, _, _ = strings.Cut(name, "@")
	return name
}

// ServiceOf returns the service that a file defines, extends or enables, or "".
func ServiceOf(file string) string {
	dir, base := path.Split(file)
	dropIn := strings.TrimSuffix(path.Base(dir), ".d")
	switch {
	case strings.HasSuffix(dir, "/init.d/"), strings.HasPrefix(dir, "/etc/runlevels/") && dir != "/etc/runlevels/":
		return base
	case strings.HasPrefix(dir, "/etc/rc") && strings.HasSuffix(dir, ".d/") && len(base) > 3:
		return base[3:] // S01name
	case !strings.Contains(dir, "/systemd/"):
		return ""
	case isUnit(dropIn):
		return UnitName(dropIn)
	case isUnit(base):
		return UnitName(base)
	}
	return ""
}

// IsServiceFile reports whether a file defines, extends or enables a service, so that Decide needs its Mentions.
func IsServiceFile(file string) bool { return ServiceOf(file) != "" }

// namedFor reports whether a path has an element such as NAME, NAME.conf or NAME_config.
func namedFor(file, name string) bool {
	for element := range strings.SplitSeq(file, "/") {
		rest, ok := strings.CutPrefix(element, name)
		if ok && (rest == "" || strings.ContainsAny(rest[:1], "._-")) {
			return true
		}
	}
	return false
}

// belongsTo reports whether a service is likely to read a file.
func belongsTo(file, name string, mentions []string) bool {
	if ServiceOf(file) == name || namedFor(file, name) {
		return true
	}
	return slices.ContainsFunc(mentions, func(word string) bool { return word == file || strings.HasPrefix(word, file+"/") })
}

func (d *decision) findServices() {
	d.services = map[string]*service{}
	get := func(name string) *service {
		if d.services[name] == nil {
			d.services[name] = &service{pkg: -1}
		}
		return d.services[name]
	}

	for i, it := range d.Items {
		if !it.New || it.Absent || it.Origin == LaterRun {
			continue
		}

		if it.Kind == wire.ChangeUnit {
			s := get(UnitName(it.Name))
			s.parts = append(s.parts, i)
		}
		if name := ServiceOf(it.Name); it.Kind == wire.ChangeFile && name != "" && !isDropIn(it.Name) {
			s := get(name)
			s.parts = append(s.parts, i)
			s.mentions = append(s.mentions, it.Mentions...)
			writtenByTask := !it.Link && !it.Packaged
			s.created = s.created || writtenByTask
		}
		for _, file := range it.Files {
			if name := ServiceOf(file); name != "" && !isDropIn(file) {
				get(name).pkg = i
			}
		}
	}
}

func isDropIn(file string) bool { return isUnit(strings.TrimSuffix(path.Dir(file), ".d")) }

// keepServicesOf keeps the services that a file which stays shows to be in use.
func (d *decision) keepServicesOf(i int) {
	if d.Lockout {
		return
	}

	it := &d.Items[i]
	if name := ServiceOf(it.Name); name != "" {
		d.keepService(name, i)
	}

	// A service changes its own data, so of other files only configuration and deployments count.
	configured := it.Edited && (it.Link || IsConfig(it.Name))
	if !configured && it.Run == "" {
		return
	}

	for _, name := range slices.Sorted(maps.Keys(d.services)) {
		if belongsTo(it.Name, name, d.services[name].mentions) {
			d.keepService(name, i)
		}
	}
}

var configSuffixes = []string{".conf", ".cfg", ".cnf", ".env", ".ini", ".properties", ".toml", ".yaml", ".yml"}

// IsConfig reports whether the place or the name of a file says that it is configuration.
func IsConfig(file string) bool {
	return strings.Contains(file, "/etc/") || slices.Contains(configSuffixes, path.Ext(file))
}

// keepService keeps a service that the run added, as the run left it.
func (d *decision) keepService(name string, user int) {
	s := d.services[name]
	if s == nil || s.kept {
		return
	}

	s.kept = true
	reason := "the service " + strings.ReplaceAll(name, "%", "%%") + " stays in use with %s"
	if slices.ContainsFunc(s.parts, func(i int) bool { return d.Items[i].Private }) {
		reason = "its service stays in use with %s"
	}
	for _, i := range s.parts {
		d.keepFor(i, user, reason)
	}
	if s.pkg >= 0 {
		d.keepFor(s.pkg, user, reason)
	}

	// The package with the unit need not depend on the one with the program, as with nginx-common.
	for i, it := range d.Items {
		installedByRun := it.Kind == wire.ChangePackage && it.New && !it.Absent && it.Origin != LaterRun
		withoutArchitecture, _, _ := strings.Cut(it.Name, ":")
		if installedByRun && namedFor(withoutArchitecture, name) {
			d.keepFor(i, user, reason)
		}
	}

	if !s.created && s.pkg < 0 {
		return
	}
	for i, it := range d.Items {
		createdByRun := it.Kind == wire.ChangeFile && it.New && it.Origin != LaterRun
		if createdByRun && belongsTo(it.Name, name, nil) {
			d.keepFor(i, user, reason)
		}
	}
}

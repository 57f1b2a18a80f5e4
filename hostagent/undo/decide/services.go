package decide

import (
	"path"
	"slices"
	"strings"
)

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

// IsServiceFile reports whether a file defines, extends or enables a service.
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

func isDropIn(file string) bool { return isUnit(strings.TrimSuffix(path.Dir(file), ".d")) }

var configSuffixes = []string{".conf", ".cfg", ".cnf", ".env", ".ini", ".properties", ".toml", ".yaml", ".yml"}

// IsConfig reports whether the place or the name of a file says that it is configuration.
func IsConfig(file string) bool {
	return strings.Contains(file, "/etc/") || slices.Contains(configSuffixes, path.Ext(file))
}

// Service is a service of the host.
type Service struct {
	Name string // see UnitName
	// Users are those that it runs as.
	Users []string
	// Paths are the files, links and directories that it has open or that its configuration names.
	Paths map[string]bool
}

// Uses reports whether a file is one of the service's.
func (s *Service) Uses(file string) bool {
	if s.Paths[file] || ServiceOf(file) == s.Name || namedFor(file, s.Name) {
		return true
	}
	return slices.ContainsFunc(ancestors(file), func(dir string) bool { return s.Paths[dir] })
}

package health

import (
	"maps"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// Stopped has, by host, the units and packages that tasks have stopped or removed on purpose.
// A name is true if it is that of a unit.
type Stopped map[string]map[string]bool

// maxStopped bounds the names of one host.
const maxStopped = 1000

var (
	serviceModules = []string{"service", "systemd", "systemd_service", "sysvinit"}
	packageModules = []string{"package", "apt", "dnf", "dnf5", "yum", "zypper", "pacman", "apk"}
)

// Note takes a task or item that has succeeded on a host. module is its full name.
func (s Stopped) Note(host, module string, args *value.Dict) {
	module = module[strings.LastIndexByte(module, '.')+1:]
	state := value.Str(args.Lookup("state"))
	isUnit := slices.Contains(serviceModules, module)
	var stops, starts bool
	switch {
	case isUnit:
		masked, _ := playbook.ToBool(args.Lookup("masked"))
		stops, starts = state == "stopped" || masked, slices.Contains([]string{"started", "restarted", "reloaded"}, state)
	case slices.Contains(packageModules, module):
		stops, starts = state == "absent" || state == "removed", slices.Contains([]string{"present", "installed", "latest"}, state)
	}
	if !stops && !starts {
		return
	}

	if s[host] == nil {
		s[host] = map[string]bool{}
	}
	for _, name := range namesIn(args) {
		switch {
		case stops && len(s[host]) < maxStopped:
			s[host][name] = isUnit
		case !stops && (isUnit || !s[host][name]):
			// A release that stops a service and starts it again expects it to work. Installing its
			// package does not start it.
			delete(s[host], name)
		}
	}
}

// namesIn returns the units or packages that arguments name.
func namesIn(args *value.Dict) (names []string) {
	for _, key := range []string{"name", "service", "unit", "pkg", "package"} {
		for _, text := range playbook.TextList(args.Lookup(key)) {
			for name := range strings.SplitSeq(text, ",") {
				if name = strings.TrimSuffix(strings.TrimSpace(name), ".service"); name != "" {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// On returns the sorted names of a host.
func (s Stopped) On(host string) []string { return slices.Sorted(maps.Keys(s[host])) }

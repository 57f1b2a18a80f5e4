package system

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// The functions of this file describe what the host's tools change, for native and Python modules alike.
// Undo reverses each list from its end. A nil list means that the changes are not known.

func scoped(name, scope string) string {
	name = strings.TrimSuffix(name, ".service")
	if scope == "user" {
		return userScope + name
	}
	return name
}

// Service describes applying a verb to a service: start, stop, restart or reload. name is a unit or the path of
// an init script. scope is systemd's, or empty.
func Service(verb, name, scope string) []resource.Change {
	if name == "" { // the module rejects the task
		return []resource.Change{}
	}

	kind := wire.ChangeUnit
	switch verb {
	case "restart":
		kind = wire.ChangeRestart
	case "reload":
		kind = wire.ChangeReload
	}
	return []resource.Change{resource.Named(kind, scoped(name, scope))}
}

// DaemonReload describes reloading systemd's units.
func DaemonReload(scope string) []resource.Change { return Service("reload", manager, scope) }

// ServiceLinks describes enabling, disabling, masking or unmasking a service. Its links are described as files,
// which also covers its aliases and the units that it enables in turn.
func ServiceLinks(name, scope string) (changes []resource.Change) {
	var dirs []string
	switch scope {
	case "user":
		config, err := os.UserConfigDir()
		if err != nil {
			return nil
		}
		changes = []resource.Change{resource.File(config), resource.File(config + "/systemd")}
		dirs = []string{config + "/systemd/user"}
	case "global":
		dirs = []string{"/etc/systemd/user"}
	default:
		dirs = []string{"/etc/systemd/system"}
		if _, err := os.Stat("/etc/init.d/" + scoped(filepath.Base(name), "")); err == nil {
			for _, pattern := range []string{"/etc/rc?.d", "/etc/rc.d/rc?.d", "/etc/init.d/rc?.d", "/etc/runlevels"} {
				found, _ := filepath.Glob(pattern) // the patterns are valid
				dirs = append(dirs, found...)
			}
		}
	}
	for _, dir := range dirs {
		changes = append(changes, resource.Tree(dir))
	}
	if scope != "global" && systemdRuns() {
		changes = append(changes, DaemonReload(scope)...)
	}
	return changes
}

// Mask describes masking a unit. That also ends a timer, path or socket, before any task stops it.
func Mask(name, scope string) []resource.Change {
	links := ServiceLinks(name, scope)
	isTemplate := strings.Contains(name, "@.")
	if links == nil || !IsTrigger(name) || isTemplate || scope == "global" || !systemdRuns() {
		return links
	}
	return append(Service("stop", name, scope), links...)
}

// Sysctl describes setting a kernel parameter, whose name may be a pattern. It is Scratch if the value is already set.
func Sysctl(name, value string) []resource.Change {
	changes := []resource.Change{resource.Scratch()}
	paths, _ := filepath.Glob(sysctlPath(name)) // a malformed pattern sets nothing
	for _, path := range paths {
		if now, err := os.ReadFile(path); err == nil && singleSpaced(string(now)) != singleSpaced(value) {
			changes = append(changes, resource.Named(wire.ChangeSysctl, swapSeparators.Replace(strings.TrimPrefix(path, "/proc/sys/"))))
			if resetsRedirects(path) {
				changes = append(changes, resource.Named(wire.ChangeSysctl, acceptRedirects))
			}
		}
	}
	return changes
}

// SysctlFile describes loading a file of kernel parameters.
func SysctlFile(name string) []resource.Change {
	f, err := readSmall(name)
	if err != nil {
		return nil
	}
	changes := []resource.Change{resource.Scratch()}
	for line := range strings.Lines(string(f.Data)) {
		key, value, ok := strings.Cut(line, "=")
		if key = strings.TrimPrefix(strings.TrimSpace(key), "-"); ok && key != "" && key[0] != '#' && key[0] != ';' {
			changes = append(changes, Sysctl(key, value)[1:]...)
		}
	}
	return changes
}

// Hostname describes setting the host name with hostnamectl.
func Hostname() []resource.Change {
	return []resource.Change{resource.Named(wire.ChangeHostname, ""), resource.File("/etc/hostname"), resource.File("/etc/machine-info")}
}

// Crontab describes installing a user's crontab; an empty name is this process's user.
func Crontab(user string) []resource.Change {
	return []resource.Change{resource.Named(wire.ChangeCrontab, cmp.Or(user, ownName()))}
}

// NewUser describes useradd. home is empty for the default.
func NewUser(name, home string, createHome bool) (changes []resource.Change) {
	if home == "" {
		home = "/home"
		defaults, _ := readSmall("/etc/default/useradd") // useradd does without it too
		for line := range strings.Lines(string(defaults.Data)) {
			if base, ok := strings.CutPrefix(strings.TrimSpace(line), "HOME="); ok {
				home = base
			}
		}
		home += "/" + name
	}
	if path, absent := resolved(home); createHome && absent > 0 && filepath.IsAbs(home) {
		for range absent - 1 {
			path = filepath.Dir(path)
		}
		changes = append(changes, resource.Tree(path))
	}
	if spool, absent := resolved("/var/spool/mail/" + name); absent == 1 {
		changes = append(changes, resource.File(spool))
	}
	return append(changes, resource.Named(wire.ChangeGroup, name), resource.Named(wire.ChangeUser, name))
}

// User describes usermod and chage.
func User(name string) []resource.Change {
	return []resource.Change{resource.Named(wire.ChangePassword, name), resource.Named(wire.ChangeUser, name)}
}

// HomeRemoval precedes the path in the name of the change that removes a home directory.
const HomeRemoval = wire.HomeRemoval

// RemovedUser describes userdel, which may also remove the user's own group. A removed home directory is only reported.
func RemovedUser(name string, removeHome bool) []resource.Change {
	changes := append(User(name), resource.Named(wire.ChangeGroup, name))
	if files, err := readAccounts(); removeHome && err == nil {
		if entry := files.parse()[passwdFile].entry(name); entry != nil {
			if _, absent := resolved(entry[fieldHome]); absent == 0 {
				changes = append(changes, resource.Named(wire.ChangeExternal, HomeRemoval+entry[fieldHome]))
			}
		}
	}
	return changes
}

// Group describes groupadd, groupmod and groupdel, which also change the group's users.
func Group(name string) (changes []resource.Change) {
	if files, err := readAccounts(); err == nil {
		for _, user := range files.parse().usersOf(name) {
			changes = append(changes, resource.Named(wire.ChangeUser, user))
		}
	}
	return append(changes, resource.Named(wire.ChangeGroup, name))
}

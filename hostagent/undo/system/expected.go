package system

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/py/value"
	"volant/wire"
)

// Expected returns what a Python module, named with its collection, is about to change as far as its arguments
// tell. Describe these before it runs. described reports whether that is all, so that the module is a resource.Tool.
func Expected(module string, args *value.Dict) (changes []resource.Change, described bool) {
	a := arguments{args}
	switch strings.TrimPrefix(module, "ansible.builtin.") {
	case "service", "systemd", "systemd_service":
		return a.service(a.text("name", "service", "unit"))
	case "sysvinit":
		return a.service("/etc/init.d/" + strings.TrimPrefix(a.text("name", "service"), "/etc/init.d/"))
	case "ansible.posix.sysctl":
		file := cmp.Or(a.text("sysctl_file"), "/etc/sysctl.conf")
		// No value is the present one: the module converts some before it sets them.
		changes = slices.Concat(linkedFile(file), Sysctl(strings.TrimSpace(a.text("name", "key")), "\x00"), SysctlFile(file))
		return changes, plainPath(file)
	case "ansible.posix.mount":
		return a.mount()
	case "hostname":
		return append(Hostname(), resource.File("/etc/sysconfig/network"), resource.File("/etc/conf.d/hostname"), resource.File("/etc/HOSTNAME")), true
	case "cron":
		file := a.text("cron_file")
		if file == "" {
			return Crontab(a.text("user")), !a.on("backup")
		}
		if !filepath.IsAbs(file) {
			file = "/etc/cron.d/" + file
		}
		return linkedFile(file), plainPath(file) && !strings.Contains(file, "~") && !a.on("backup")
	case "user":
		return a.user(a.text("name", "user"))
	case "community.general.seport", "community.general.sefcontext", "community.general.selogin", "community.general.selinux_permissive":
		changes = SELinuxStores()
		return changes, len(changes) > 0
	case "ansible.posix.seboolean":
		changes = SELinuxStores()
		return changes, len(changes) > 0 && a.on("persistent")
	case "ansible.posix.firewalld":
		return a.firewalld()
	case "community.general.ufw":
		return a.ufw()
	case "group":
		return Group(a.text("name")), true
	case "apt", "dnf", "dnf5", "dpkg_selections": // Survey finds their changes
		// Updating or cleaning the cache alone is reported if the task says that it changed something.
		packages := a.text("name", "package", "pkg", "deb", "upgrade", "autoremove") != ""
		return nil, packages && cmp.Or(a.text("installroot"), "/") == "/" && !a.on("download_only")
	}
	return nil, false
}

// arguments are those of a task, before the module has validated them.
type arguments struct{ *value.Dict }

// text returns an option that has these aliases, or "".
func (a arguments) text(names ...string) string {
	for _, name := range names {
		if v := a.Lookup(name); v != nil {
			return value.Str(v)
		}
	}
	return ""
}

func (a arguments) on(names ...string) bool {
	on, err := argspec.Boolean(a.text(names...))
	return on && err == nil
}

// plainPath reports whether a module takes a path as it is.
func plainPath(path string) bool { return filepath.IsAbs(path) && !strings.Contains(path, "$") }

// linkedFile describes writing to a file through any link.
func linkedFile(name string) []resource.Change {
	if !plainPath(name) {
		return nil
	}
	path, _ := resolved(name)
	return []resource.Change{resource.File(path)}
}

func (a arguments) service(name string) (changes []resource.Change, described bool) {
	scope := a.text("scope")
	if a.on("daemon_reload", "daemon-reload") || a.on("daemon_reexec", "daemon-reexec") {
		changes = DaemonReload(scope)
	}
	switch state := a.text("state"); state {
	case "started", "stopped":
		changes = append(changes, Service("start", name, scope)...)
	case "restarted", "reloaded":
		verb := strings.TrimSuffix(state, "ed")
		if now, _, err := serviceState(context.Background(), scoped(name, scope)); err == nil && now != running {
			verb = "start"
		}
		changes = append(changes, Service(verb, name, scope)...)
	}
	if a.on("masked") {
		changes = append(changes, Mask(name, scope)...)
	} else if a.text("enabled", "masked", "runlevels") != "" {
		changes = append(changes, ServiceLinks(name, scope)...)
	}
	return changes, a.text("pattern") == "" && a.text("arguments", "args") == "" && !a.on("no_block")
}

func (a arguments) mount() (changes []resource.Change, described bool) {
	dir, fstab := a.text("path", "name"), cmp.Or(a.text("fstab"), "/etc/fstab")
	changes = linkedFile(fstab)
	if state := a.text("state"); state != "present" && state != "absent_from_fstab" {
		if !plainPath(dir) {
			return changes, false
		}
		changes = append(changes, resource.Named(wire.ChangeMount, filepath.Clean(dir)))
	}
	return changes, plainPath(fstab) && !a.on("backup")
}

func (a arguments) user(name string) (changes []resource.Change, described bool) {
	files, err := readAccounts()
	if err != nil {
		return nil, false
	}
	entry, home := files.parse()[passwdFile].entry(name), a.text("home")
	createHome := a.text("create_home", "createhome") == "" || a.on("create_home", "createhome")
	described = !a.on("generate_ssh_key") && a.text("seuser") == "" && (home == "" || plainPath(home))
	switch {
	case a.text("state") == "absent":
		return RemovedUser(name, a.on("remove")), true
	case entry == nil:
		return NewUser(name, home, createHome), described
	}
	if path, absent := resolved(cmp.Or(home, entry[fieldHome])); createHome && absent > 0 && !a.on("move_home") {
		changes, described = append(changes, resource.Tree(path)), described && absent == 1
	}
	return append(changes, User(name)...), described
}

package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/compat"
)

func (d diagnosis) hasPackageManager(names ...string) bool {
	return slices.ContainsFunc(d.Survey["package_manager"], func(name string) bool { return slices.Contains(names, name) })
}

// knowsNetwork reports whether a lockout revert can reload the host's network manager.
func (d diagnosis) knowsNetwork() bool {
	managers := d.Survey["network_manager"]
	return len(managers) > 0 && !slices.Contains(managers, "connman") && !slices.Contains(managers, "dhcpcd")
}

func (d diagnosis) become() Finding {
	if d.Survey.First("uid") == "0" {
		return verdict(Works, "The login user is root.")
	}
	name := cmp.Or(d.Settings.BecomeMethod, "become")
	if name == "sudo" && strings.HasPrefix(d.Survey.First("sudo"), "sudo-rs") {
		name = "sudo-rs"
	}

	var failure string
	var succeeded, needsPassword, terminal bool
	if t := d.Trial; t != nil {
		failure, succeeded, needsPassword = t.BecomeError, t.Root != nil, t.BecomeWaited
		terminal = succeeded && t.Root.Terminal
	} else if b := d.Become; b != nil {
		failure, succeeded, needsPassword, terminal = b.Error, b.Error == "", b.MissingPassword, b.NeedsTerminal
	}

	switch {
	case succeeded && terminal:
		return verdict(Works, "Became root with "+name+", on a terminal that the agent provides.")
	case succeeded:
		return verdict(Works, "Became root with "+name+".")
	case failure == "":
		return verdict(Unknown, "Become plugins in Python are not tried.")
	case needsPassword && !d.Settings.Password:
		return verdict(Unknown, name+" needs a password.").because(failure).fix("Add --ask-become-pass, or set ansible_become_password.")
	case needsPassword:
		return verdict(Unknown, name+" did not answer in time.").because(failure)
	case terminal:
		return verdict(Unknown, name+" needs a terminal, which cannot be tried without an agent.").because(failure).
			fix("Turn off requiretty for the login user, or turn off pipelining.")
	}
	return verdict(Unavailable, "Could not become root with "+name+".").because(failure).
		fix("Correct the password or the host's rules, or set ansible_become_method.")
}

func (d diagnosis) python() Finding {
	without := "only facts and native modules work."
	if d.method == methodAgentless {
		without = "only raw and script work."
	}
	version := d.Survey.First("python")
	if version == "" {
		return verdict(Limited, "No Python was found, so "+without).fix("Install Python 3, or set ansible_python_interpreter.")
	}
	var major, minor int
	if _, err := fmt.Sscanf(version, "Python %d.%d", &major, &minor); err != nil {
		return verdict(Unknown, "The interpreter reported no version of Python.").because(version)
	}
	if d.Settings.Core == "" {
		return verdict(Limited, "The controller has no ansible-core, so "+without).fix("Run `volant setup`.")
	}

	name := fmt.Sprintf("Python %d.%d", major, minor)
	supported := compat.HostPythons(d.Settings.Core)
	switch {
	case major == 3 && supported.Contains(minor):
		return verdict(Works, name+" is supported.")
	case major == 3 && minor > supported.Newest:
		return verdict(Unknown, name+" is newer than the controller's ansible-core supports.").fix("Install a newer ansible-core.")
	}
	remedy := fmt.Sprintf("Install Python 3.%d or newer", supported.Oldest)
	if series := compat.SeriesFor(minor); major == 3 && series != "" {
		remedy += ", or run `volant setup --core " + series + "`"
	}
	return verdict(Limited, name+" is too old for the controller's ansible-core, so "+without).fix(remedy + ".")
}

func (d diagnosis) undo() Finding {
	t := d.Trial
	if !d.Settings.Undo {
		return verdict(Unavailable, "The setting undo or record is off.")
	}
	var limits []string
	remedy := ""
	if t.DiskFull {
		limits, remedy = append(limits, "The disk has no room for old file content."), "Free disk space."
	}
	if t.VolatileHome {
		limits = append(limits, "A reboot loses the undo data of tasks without become.")
	}
	if !d.hasPackageManager("dpkg", "rpm") {
		limits = append(limits, "Packages are reversed only with dpkg or rpm.")
	}
	if t.Root != nil && !t.Root.Fanotify {
		limits = append(limits, "Without fanotify, a command's changes are reversed only if it names the files.")
	}
	if limits != nil {
		return verdict(Limited, strings.Join(limits, " ")).fix(remedy)
	}
	if t.Root == nil {
		return verdict(Unknown, "The login user has room for undo data. Undo as root was not tried.")
	}
	return verdict(Works, "The agent has room for undo data.")
}

func (d diagnosis) lockout() Finding {
	t := d.Trial
	switch {
	case !t.Systemd:
		return verdict(Unavailable, "Needs systemd.")
	case !d.Settings.Undo:
		return verdict(Unavailable, "Needs undo.")
	case t.Root == nil && d.become().Status == Unavailable:
		return verdict(Unavailable, "Needs root.")
	case t.Root == nil:
		return verdict(Unknown, "Needs root, which was not reached.")
	case t.Root.ServiceDir == "":
		return verdict(Unavailable, "Root has no directory for the guard's program.").fix("Allow execution in /usr/local/sbin, and free about 30 MB there.")
	case d.policy() != "":
		return verdict(Unknown, "Whether "+d.policy()+" lets the guard run cannot be tried in advance.").
			fix("Run `volant adhoc HOST -m ping --revert-on-lockout 1m`, which fails if the host cannot be armed.")
	case t.DiskFull:
		return verdict(Limited, "The disk has no room for old file content.").fix("Free disk space.")
	case !d.knowsNetwork():
		return verdict(Limited, "A revert restores addresses, routes and files, but cannot reload this host's network manager.")
	}
	return verdict(Works, "Root can install the guard as a systemd service.")
}

func (d diagnosis) watch() Finding {
	t := d.Trial
	switch {
	case !t.Inotify:
		return verdict(Unavailable, "The login user cannot use inotify.").fix("Raise fs.inotify.max_user_instances and max_user_watches.")
	case !t.Systemd:
		return verdict(Limited, "Without systemd, services are not watched, and there is no root watcher.")
	case t.Session:
		return verdict(Limited, "The agent watches only while a login is open.").fix(d.reboot().Remedy)
	case !d.hasPackageManager("dpkg", "rpm", "apk"):
		return verdict(Limited, "Packages are watched only with dpkg, rpm or apk.")
	}
	return verdict(Works, "The agent can use inotify.")
}

// Package modules holds the native modules: Go implementations of ansible-core's Python modules, with
// identical results. Each has a file, and a line in table.go. A native module reads the current state before
// it changes anything. Until then it may hand back a task that it does not support, and the Python module
// runs instead.
//
// Further modules are in the subpackages packages, services, fleetquery and unchanged. All are
// written with package native. Package runner runs them, and falls back to Python.
package modules

import (
	"volant/controller/project/compat"
	"volant/hostagent/modules/fleetquery"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/packages"
	"volant/hostagent/modules/services"
	"volant/hostagent/modules/unchanged"
	"volant/hostagent/modules/versions"
	"volant/internal/transaction"
)

// Table is every native module by the name of the module it stands in for: the
// short one of ansible.builtin's, the full one of a collection's. It omits those of package
// unchanged, which cannot do a module's work.
var Table = map[string]native.Module{
	"ansible.posix.authorized_key": native.Define(posixAuthorizedKey),
	"ansible.posix.mount":          native.Define(posixMount, mountRules),
	"ansible.posix.sysctl":         native.Define(posixSysctl, sysctlRules),

	"volant.fleet.ask":      native.Define(fleetquery.Ask),
	"volant.fleet.baseline": native.Define(fleetBaseline),
	"volant.fleet.patched":  native.Define(fleetquery.Patched),
	"volant.fleet.restarts": native.Define(fleetquery.Restarts),
	"volant.fleet.updates":  native.Define(fleetquery.Updates),
	"volant.fleet.who":      native.Define(fleetquery.Who),

	transaction.Module: native.Define(versions.Stores),

	"apt":             native.Define(packages.Apt, packages.AptDefaults()...),
	"apt_repository":  native.Define(packages.AptRepository),
	"async_status":    native.Define(asyncStatus),
	"blockinfile":     native.DefineAdded(compat.EditsReadText, "encoding", blockinfile, native.Exclusive("insertbefore", "insertafter"), native.UnsafeWritesRule),
	"command":         commandModule,
	"copy":            native.Define(copyModule, native.UnsafeWritesRule),
	"cron":            native.Define(cron, native.Exclusive("insertafter", "insertbefore")),
	"debconf":         native.Define(debconf, debconfRules),
	"dnf":             packages.DNFModule,
	"dnf5":            packages.DNF5Module,
	"file":            native.Define(fileModule, native.UnsafeWritesRule),
	"find":            native.Define(find),
	"get_url":         native.Define(getURL, native.UnsafeWritesRule),
	"getent":          native.Define(getent),
	"git":             native.Select(compat.GitVerifiesCommit, native.Define(git, gitRules), native.Define(git, gitRules, gitWithoutWhitelist)),
	"group":           native.Define(group, groupRules),
	"hostname":        native.Define(hostname),
	"known_hosts":     native.Define(knownHosts),
	"lineinfile":      native.DefineAdded(compat.EditsReadText, "encoding", lineinfile, lineinfileRules...),
	"package_facts":   native.Define(packages.PackageFacts),
	"pip":             packages.PipModule,
	"ping":            native.Define(ping),
	"raw":             rawModule,
	"replace":         native.Define(replaceModule, native.UnsafeWritesRule),
	"service":         native.Define(services.Service, services.ServiceRules()...),
	"service_facts":   native.Define(services.ServiceFacts),
	"setup":           native.Define(setup, emptyFilter),
	"shell":           shellModule,
	"slurp":           native.DefineAdded(compat.SlurpArmor, "armor", slurp),
	"stat":            native.DefineAdded(compat.StatSELinuxContext, "get_selinux_context", statModule),
	"sysvinit":        native.Define(services.Sysvinit, native.OneOf("state", "enabled")),
	"systemd":         native.Define(services.Systemd, services.SystemdRules),
	"tempfile":        native.Define(tempfile),
	"systemd_service": native.Define(services.Systemd, services.SystemdRules),
	"unarchive":       native.Define(unarchive, native.Exclusive("include", "exclude"), native.UnsafeWritesRule),
	"uri":             uriModule,
	"user":            userModule,
	"wait_for":        native.Define(waitFor, waitForRule),
}

// ReadsFirst are the native modules that decide by reading and call Env.Act before they
// change anything. Only these are run ahead of their turn.
var ReadsFirst = map[string]bool{
	"ansible.posix.authorized_key": true, "ansible.posix.mount": true, "ansible.posix.sysctl": true,

	"apt": true, "apt_repository": true, "blockinfile": true, "command": true, "copy": true, "cron": true, "debconf": true,
	"dnf": true, "dnf5": true, "file": true, "find": true, "get_url": true, "getent": true, "group": true, "hostname": true,
	"known_hosts": true, "lineinfile": true, "package_facts": true, "pip": true, "ping": true, "replace": true, "service": true,
	"service_facts": true, "setup": true, "shell": true, "slurp": true, "stat": true, "systemd": true, "systemd_service": true,
	"sysvinit": true, "unarchive": true, "user": true,
}

// Lookup returns the module of that name in Table or in package unchanged, or nil.
func Lookup(name string) native.Module {
	if module, ok := Table[name]; ok {
		return module
	}
	return unchanged.Table()[name]
}

// ReadsAhead reports whether a module of Lookup may run ahead of its turn.
func ReadsAhead(name string) bool { return ReadsFirst[name] || unchanged.Table()[name] != nil }

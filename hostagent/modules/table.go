package modules

// Table is every native module by the name of the module it stands in for: the
// short one of ansible.builtin's, the full one of a collection's.
var Table = map[string]Module{
	"ansible.posix.authorized_key": Define(posixAuthorizedKey),
	"ansible.posix.mount":          Define(posixMount, mountRules),
	"ansible.posix.sysctl":         Define(posixSysctl, sysctlRules),

	"volant.fleet.ask": Define(Ask),
	"volant.fleet.who": Define(Who),

	"apt":             Define(Apt, AptDefaults()...),
	"apt_repository":  Define(AptRepository),
	"async_status":    Define(asyncStatus),
	"blockinfile":     Define(blockinfile, Exclusive("insertbefore", "insertafter"), UnsafeWritesRule),
	"command":         commandModule,
	"copy":            Define(copyModule, UnsafeWritesRule),
	"cron":            Define(cron, Exclusive("insertafter", "insertbefore")),
	"debconf":         Define(debconf, debconfRules),
	"dnf":             DNFModule,
	"dnf5":            DNF5Module,
	"file":            Define(fileModule, UnsafeWritesRule),
	"find":            Define(find),
	"get_url":         Define(getURL, UnsafeWritesRule),
	"getent":          Define(getent),
	"git":             Define(git, gitRules),
	"group":           Define(group, groupRules),
	"hostname":        Define(hostname),
	"known_hosts":     Define(knownHosts),
	"lineinfile":      Define(lineinfile, lineinfileRules...),
	"package_facts":   Define(PackageFacts),
	"pip":             Define(Pip, PipRules),
	"ping":            Define(ping),
	"raw":             rawModule,
	"replace":         Define(replaceModule, UnsafeWritesRule),
	"service":         Define(Service, ServiceRules()...),
	"service_facts":   Define(ServiceFacts),
	"setup":           Define(setup, emptyFilter),
	"shell":           shellModule,
	"slurp":           Define(slurp),
	"stat":            Define(statModule),
	"sysvinit":        Define(Sysvinit, OneOf("state", "enabled")),
	"systemd":         Define(Systemd, SystemdRules),
	"tempfile":        Define(tempfile),
	"systemd_service": Define(Systemd, SystemdRules),
	"unarchive":       Define(unarchive, Exclusive("include", "exclude"), UnsafeWritesRule),
	"uri":             Define(uri, Exclusive("body", "src"), UnsafeWritesRule),
	"user":            userModule,
	"wait_for":        Define(waitFor, waitForRule),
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

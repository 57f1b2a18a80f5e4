package watch

import (
	"cmp"
	"path"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/wire"
)

// modules says what each module manages. Others manage the file in their dest or path, if they have one.
var modules = map[string]func(*deriver){
	"copy": (*deriver).copied, "template": (*deriver).copied, "file": (*deriver).fileModule, "unarchive": (*deriver).unarchive,
	"lineinfile": (*deriver).edited, "blockinfile": (*deriver).edited, "replace": (*deriver).edited, "ini_file": (*deriver).edited,
	"assemble": (*deriver).edited, "get_url": (*deriver).edited, "htpasswd": (*deriver).edited,
	"command": (*deriver).command, "shell": (*deriver).command, "script": (*deriver).command, "expect": (*deriver).command,
	"service": (*deriver).unit, "systemd": (*deriver).unit, "systemd_service": (*deriver).unit, "sysvinit": (*deriver).unit,
	"apt": (*deriver).packages, "dnf": (*deriver).packages, "dnf5": (*deriver).packages, "yum": (*deriver).packages,
	"apk": (*deriver).packages, "package": (*deriver).packages, "zypper": (*deriver).packages, "pacman": (*deriver).packages,
	"cron": (*deriver).cron, "cronvar": (*deriver).cron,
	"git": (*deriver).opaque, "subversion": (*deriver).opaque, "synchronize": (*deriver).opaque,
	"fetch": func(*deriver) {}, "async_status": func(*deriver) {},
	"tempfile": func(d *deriver) { d.add(wire.Resource{Kind: wire.ChangeFile, Name: d.result("path")}).temporary = true },
	"user":     func(d *deriver) { d.named(wire.ChangeUser, d.arg("name", "user")) },
	"group":    func(d *deriver) { d.named(wire.ChangeGroup, d.arg("name")) },
	"hostname": func(d *deriver) { d.file("/etc/hostname") },
	"timezone": func(d *deriver) { d.file("/etc/localtime"); d.file("/etc/timezone") },
	"uri": func(d *deriver) {
		if d.arg("dest") != "" {
			d.edited()
		} else if method := strings.ToUpper(d.arg("method")); method != "" && method != "GET" && method != "HEAD" {
			d.opaque()
		}
	},
	"acl":            func(d *deriver) { d.file(d.arg("path", "name")).Shallow = true },
	"alternatives":   func(d *deriver) { d.file("/etc/alternatives/" + d.arg("name")).Shallow = true },
	"authorized_key": func(d *deriver) { d.file(cmp.Or(d.result("keyfile"), d.arg("path"))) },
	"known_hosts":    func(d *deriver) { d.file(cmp.Or(d.result("path"), d.arg("path"), "~/.ssh/known_hosts")) },
	"pam_limits":     func(d *deriver) { d.file(cmp.Or(d.arg("dest"), "/etc/security/limits.conf")) },
	"sysctl": func(d *deriver) {
		d.file(cmp.Or(d.arg("sysctl_file"), "/etc/sysctl.conf"))
		d.named(wire.ChangeSysctl, d.arg("name", "key")).Skip = "the kernel does not report changes of its value"
	},
	"mount": func(d *deriver) {
		state := d.arg("state")
		if state != "ephemeral" && state != "unmounted" && state != "remounted" {
			d.file(cmp.Or(d.arg("fstab"), "/etc/fstab"))
		}
		if state != "present" && state != "absent_from_fstab" {
			d.named(wire.ChangeMount, d.arg("path", "name")).Skip = "mounts are not watched"
		}
	},
	"apt_repository": func(d *deriver) {
		if name := d.arg("filename"); name != "" {
			d.file(below(aptSources, name+".list"))
			return
		}
		d.file("/etc/apt/sources.list")
		d.file(aptSources).Tree = true
	},
	"deb822_repository": func(d *deriver) {
		if dest := d.result("dest"); dest != "" {
			d.file(dest)
		} else {
			d.file(aptSources).Tree = true
		}
	},
	"yum_repository": func(d *deriver) {
		d.file(path.Join(cmp.Or(d.arg("reposdir"), "/etc/yum.repos.d"), cmp.Or(d.arg("file"), d.arg("name"))+".repo"))
	},
}

const aptSources = "/etc/apt/sources.list.d"

// edited is for modules that manage the content of one file. Results have the path with "~" expanded.
func (d *deriver) edited() {
	d.file(d.pathOf("dest", "path", "destfile", "name"))
}

func (d *deriver) copied() {
	shallow := d.Args.Has("force") && !d.flag("force")
	for _, name := range d.Files {
		d.file(name).Shallow = shallow
	}
	if len(d.Files) > 0 {
		return
	}
	name, src := d.pathOf("dest"), d.arg("src")
	switch {
	case !d.flag("remote_src"):
	case strings.HasSuffix(src, "/"):
		d.tree(name)
		return
	case strings.HasSuffix(name, "/"):
		d.tree(path.Join(name, path.Base(src)))
		return
	}
	d.file(name).Shallow = shallow
}

func (d *deriver) fileModule() {
	f := d.file(d.pathOf("path", "dest", "name"))
	f.Shallow, f.Tree, f.removes = true, d.flag("recurse"), d.arg("state") == "absent"
}

func (d *deriver) unarchive() {
	if d.arg("creates") != "" {
		d.command()
	} else {
		d.tree(d.pathOf("dest"))
	}
}

// command is for tasks that run unless a file exists, or unless it is missing.
func (d *deriver) command() {
	for _, key := range []string{"creates", "removes"} {
		if name := d.arg(key); name != "" {
			f := d.file(below(d.arg("chdir"), name))
			f.Shallow = true
			if strings.ContainsAny(name, "*?[") {
				f.Skip = reasonPattern
			}
		}
	}
	if len(d.found) == 0 {
		d.opaque()
	}
}

func (d *deriver) cron() {
	if name := d.arg("cron_file"); name != "" {
		d.file(below("/etc/cron.d", name))
		return
	}
	user := cmp.Or(d.arg("user"), d.User)
	if user == "" {
		d.task("the user of the crontab is unknown")
		return
	}
	spools := map[string][]string{
		"Debian": {"/var/spool/cron/crontabs"}, "RedHat": {"/var/spool/cron"}, "Suse": {"/var/spool/cron/tabs"}, "Alpine": {"/etc/crontabs"},
	}[d.fact("os_family")]
	if spools == nil {
		spools = []string{"/var/spool/cron/crontabs", "/var/spool/cron", "/var/spool/cron/tabs"}
	}
	for _, dir := range spools {
		d.file(path.Join(dir, user))
	}
}

// unit leaves out restarts and reloads, which are actions: no later check compares anything with them.
func (d *deriver) unit() {
	name, state := d.arg("name", "service", "unit"), d.arg("state")
	running := state == "started" || state == "stopped"
	if name == "" || !running && d.arg("enabled", "masked") == "" {
		return
	}
	u := d.named(wire.ChangeUnit, name)
	u.Shallow = !running
	if !unitSuffix.MatchString(name) {
		u.Resource.Name += ".service"
	}
	if scope := d.arg("scope"); scope != "" && scope != "system" {
		u.Skip = "it is a user's unit"
	}
}

var (
	unitSuffix = lazyregexp.New(`\.(service|socket|timer|target|path|mount|automount|swap|slice|scope|device)$`)
	// rpmVersion needs a dot, since names such as gcc-toolset-13 end in a number.
	rpmVersion = lazyregexp.New(`-(\d+:)?\d+\.[^-]*(-\d[^-]*)?$`)
)

func (d *deriver) packages() {
	given := d.value("name", "pkg", "package")
	items := []any{given}
	if list, ok := given.(*value.List); ok {
		items = list.Items
	} else if given == nil {
		items = nil
	}
	manager := d.short
	if manager == "package" {
		manager = d.fact("pkg_mgr")
	}
	rpm := strings.HasPrefix(manager, "dnf") || manager == "yum"
	if kind := d.arg("type"); manager == "zypper" && kind != "" && kind != "package" {
		d.opaque()
		return
	}
	for _, item := range items {
		for spec := range strings.SplitSeq(value.Str(item), ",") {
			name := strings.TrimSpace(spec)
			if manager == "zypper" { // a sign says whether to install or remove it
				name = strings.TrimLeft(name, "+-~")
			}
			if strings.HasPrefix(name, "@") || strings.Contains(name, "/") || strings.HasSuffix(name, ".rpm") {
				d.task("it names a group, file or URL instead of a package") // a URL may have a password
				continue
			}
			if end := strings.IndexAny(name, "=<>~ "); end >= 0 {
				name = name[:end]
			} else if rpm {
				name = rpmVersion.ReplaceAllString(name, "")
			}
			if name == "" {
				continue
			}
			p := d.named(wire.ChangePackage, name)
			if strings.ContainsAny(name, "*?[") {
				p.Skip = reasonPattern
			}
		}
	}
	if upgrade := d.arg("upgrade"); d.arg("deb") != "" || d.flag("autoremove") && given == nil || upgrade != "" && upgrade != "no" && upgrade != "False" {
		d.opaque()
	}
}

package truth

import (
	"fmt"
	"path"
)

// steps are the changes that an administrator makes to a service. After each of them, its files fit
// together again.
var steps = []func(*batch, *app){
	(*batch).configure, (*batch).configure,
	(*batch).upgrade, (*batch).upgrade, (*batch).upgrade, (*batch).upgrade,
	(*batch).moveData, (*batch).moveData,
	(*batch).moveKey, (*batch).rotateKey, (*batch).moveArchive, (*batch).backUp,
	(*batch).changeUser, (*batch).addPlugin, (*batch).addFiles,
}

// changed notes that a service has to load its files again.
func (a *app) changed(reloadable bool) {
	a.reloadable = reloadable && (a.reloadable || !a.stale)
	a.stale = true
}

// once reports whether a step is taken for the first time.
func (a *app) once(step string) bool {
	first := !a.done[step]
	a.done[step] = true
	return first
}

func (b *batch) configure(a *app) {
	b.count("configure: " + b.set(a, "greeting", b.token()))
	a.changed(true)
}

func (b *batch) upgrade(a *app) {
	a.version++
	b.upgraded = append(b.upgraded, a)
	b.count("upgrade: " + b.installVersion(a))
	if a.has("strict-schema") || b.chance(50) {
		b.set(a, "schema", a.version)
	}
	if a.has("strict-format") || b.chance(25) {
		how := b.write(a.data+"/format", fmt.Sprint(a.version, " ", a.name))
		b.count("migrate: " + how)
		b.migrated = append(b.migrated, a)
		if how == "command" {
			b.migratedByCommand = append(b.migratedByCommand, a)
		}
	}
	a.changed(false)
}

// installVersion replaces the program, and returns how.
func (b *batch) installVersion(a *app) string {
	put := func(to string) string {
		return b.either(fmt.Sprintf("copy: {dest: %s, src: %s-%d, mode: '0755'}", to, a.name, a.version), "install "+a.staged(a.version)+" "+to)
	}

	switch a.layout {
	case inPackage:
		b.installPackage(a.staged(fmt.Sprintf("%s-%d.deb", a.name, a.version)))
		return "package"
	case inCheckout:
		b.module(fmt.Sprintf("git: {repo: %s, dest: /opt/%s, version: v%d}", a.staged("repo"), a.name, a.version),
			fmt.Sprintf("git -C /opt/%s checkout -q v%d", a.name, a.version))
		return "git"
	case inReleases:
		release := fmt.Sprint("releases/", a.version)
		b.directory("/srv/"+a.name+"/"+release, "root")
		put("/srv/" + a.name + "/" + release + "/server")
		return "release, link by " + b.link(release, "/srv/"+a.name+"/current")
	}
	return "in place by " + put(a.program())
}

func (b *batch) moveData(a *app) {
	if !a.once("data") {
		return
	}

	from := a.data
	a.data = pick(b.Rand, "/srv/"+a.name+"-data", "/var/lib/"+a.name+"-new")
	b.service(a, "stopped", "stop")
	how := pick(b.Rand, "copy", "copy and remove")
	if b.commands > 0 {
		how = pick(b.Rand, how, "mv", "cp")
	}

	switch how {
	case "mv":
		b.command("mv " + from + " " + a.data)
	case "cp":
		b.command("cp -a " + from + " " + a.data)
	default:
		b.directory(a.data, a.user)
		b.copy(from+"/format", a.data+"/format", a.user)
		b.copy(from+"/rows", a.data+"/rows", a.user)
	}
	if how == "copy and remove" {
		b.remove(from)
	}

	vacated := how == "mv" || how == "copy and remove"
	if vacated && b.chance(40) {
		b.link(a.data, from)
		how += ", link"
	} else {
		b.set(a, "data", a.data)
	}
	b.count("move data: " + how)
	a.changed(false)
	a.mustRestart = true
}

func (b *batch) moveKey(a *app) {
	if !a.once("key") {
		return
	}

	from := a.key
	a.key = "/etc/" + a.name + "/key"
	b.count("move key: " + b.move(from, a.key))
	b.set(a, "key", a.key)
	a.changed(true)
}

func (b *batch) rotateKey(a *app) {
	b.count("replace key: " + b.write(a.key, "key "+b.token()))
	a.changed(true)
}

// moveArchive moves a file that is larger than the store.
func (b *batch) moveArchive(a *app) {
	if !b.armed && a.once("archive") {
		b.count("move large file: " + b.move("/opt/"+a.name+"-archive", "/srv/"+a.name+"-archive"))
	}
}

func (b *batch) backUp(a *app) {
	from := pick(b.Rand, a.data+"/rows", a.key, a.config())
	b.copy(from, "/var/backups/"+a.name+"-"+path.Base(from), "root")
	b.count("back up")
}

func (b *batch) changeUser(a *app) {
	if !a.once("user") {
		return
	}

	a.user = a.name + "-user"
	b.module("user: {name: "+a.user+", system: true, create_home: false}", "useradd -r "+a.user)
	b.service(a, "stopped", "stop")
	how := b.either(fmt.Sprintf("file: {path: %s, owner: %s, recurse: true}", a.data, a.user), "chown -R "+a.user+" "+a.data)
	b.replaceLine(a.unit(), "User=", a.user)
	b.either("systemd: {daemon_reload: true}", "systemctl daemon-reload")
	b.count("change user: " + how)
	a.changed(false)
	a.mustRestart = true
}

// addPlugin installs a package. The configuration may come to need it, without naming a path.
func (b *batch) addPlugin(a *app) {
	a.done["plugin"] = true
	b.installPackage(a.staged(a.plugin() + "-1.deb"))
	b.repeatLast()
	b.count("install package")
	if b.chance(60) {
		b.set(a, "plugin", a.plugin())
		a.changed(true)
	}
}

func (b *batch) addFiles(a *app) {
	text := b.token()
	dir := "/srv/" + a.name + "-pages"
	b.directory(dir, "root")
	task := fmt.Sprintf("{template: {src: greeting.j2, dest: %s/%s}, vars: {text: %[2]s}}", dir, text)
	b.module(task, "echo "+text+" >"+dir+"/"+text)
	b.repeatLast()
	if a.once("notes") {
		b.remove("/etc/" + a.name + "/notes")
	}
	b.count("add and remove files")
}

// load has a service load its files, if they have changed.
func (b *batch) load(a *app) {
	switch {
	case !a.stale:
	case a.reloadable && a.has("reloads"):
		b.count("reload: " + b.service(a, "reloaded", "reload"))
	default:
		b.count("restart: " + b.service(a, "restarted", "restart"))
	}
	a.stale = false
	a.mustRestart = false
}

// breakService ends a run with a configuration that no version accepts.
func (b *batch) breakService(a *app) {
	b.set(a, "schema", 99)
	b.count("bad release")
	a.changed(false)
	a.broken = true
}

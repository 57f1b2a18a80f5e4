package truth

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"volant/internal/py/shlex"
)

//go:embed testdata/service.py
var serviceProgram string

// The store of a host has no room for the archive of a service.
const (
	storeSize   = "4MiB"
	archiveSize = "5M"
)

// The ways in which a program is installed.
const (
	inPlace    = "in place"
	inPackage  = "package"
	inCheckout = "git"
	inReleases = "release"
)

// app is a service, with the state that the steps so far have given it.
type app struct {
	name, address, layout string
	// traits are those of testdata/service.py, and those of unitText.
	traits []string

	version         int
	user, data, key string
	done            map[string]bool // the steps that can be taken only once
	stale           bool            // it has not loaded its files
	mustRestart     bool            // it cannot go on without a restart
	reloadable      bool            // a reload would be enough
	broken          bool
}

func (a *app) has(trait string) bool { return slices.Contains(a.traits, trait) }

func (a *app) config() string { return "/etc/" + a.name + "/app.conf" }
func (a *app) unit() string   { return "/etc/systemd/system/" + a.name + ".service" }
func (a *app) plugin() string { return a.name + "-plugin" }

// staged is where the packages, repository and programs of all versions come from.
func (a *app) staged(name any) string { return fmt.Sprint("/var/tmp/", a.name, "/", name) }

func (a *app) program() string {
	return map[string]string{
		inPlace:    "/usr/local/bin/" + a.name,
		inPackage:  "/usr/bin/" + a.name,
		inCheckout: "/opt/" + a.name + "/server",
		inReleases: "/srv/" + a.name + "/current/server",
	}[a.layout]
}

func (a *app) source(version int) string {
	return strings.NewReplacer(
		"VERSION = 0", fmt.Sprint("VERSION = ", version),
		`TRAITS = ""`, fmt.Sprintf("TRAITS = %q  # of %s", strings.Join(a.traits, " "), a.name),
	).Replace(serviceProgram)
}

func (a *app) unitText() string {
	command := a.program() + " " + a.config()
	text := "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=20\n[Service]\nUser=" + a.name + "\nExecStart=" + command + "\n"
	if a.has("precheck") {
		text += "ExecStartPre=" + command + " --check\n"
	}
	if a.has("respawns") {
		text += "Restart=on-failure\nRestartSec=50ms\n"
	}
	if a.has("reloads") {
		text += "ExecReload=" + command + " --check\nExecReload=/bin/sh -c 'kill -HUP $MAINPID'\n"
	}
	return text
}

func writeFile(path, text string) string { return "printf %s " + shlex.Quote(text) + " >" + path }

// buildPackage returns a script that packs one file.
func (a *app) buildPackage(name string, version int, from, to string) string {
	control := fmt.Sprintf("Package: %s\nVersion: %d\nArchitecture: all\nMaintainer: lab\nDescription: lab\n", name, version)
	return fmt.Sprintf("rm -rf p; mkdir -p p/DEBIAN; %s; install -D %s p%s; dpkg-deb -Znone -b p %s-%d.deb",
		writeFile("p/DEBIAN/control", control), from, to, name, version)
}

// stage returns a script that prepares what the steps install.
func (a *app) stage() []string {
	script := []string{"mkdir " + a.staged(""), "cd " + a.staged("")}
	for v := 1; v <= a.version; v++ {
		script = append(script, writeFile(fmt.Sprint(v), a.source(v)))
		switch a.layout {
		case inPackage:
			script = append(script, a.buildPackage(a.name, v, fmt.Sprint(v), a.program()))
		case inCheckout:
			script = append(script, fmt.Sprintf("git init -q repo; install %d repo/server; (cd repo; git add .; git commit -qm %[1]d; git tag v%[1]d)", v))
		}
	}

	if a.done["plugin"] {
		script = append(script, "echo "+a.plugin()+" >plugin", a.buildPackage(a.plugin(), 1, "plugin", "/usr/share/"+a.plugin()+"/plugin"))
	}
	return script
}

// install returns a script that starts version 1, as the host has it before the run.
func (a *app) install() string {
	program := map[string]string{
		inPlace:    "install 1 " + a.program(),
		inPackage:  "dpkg -i NAME-1.deb",
		inCheckout: "git clone -q -b v1 " + a.staged("repo") + " /opt/NAME",
		inReleases: "install -D 1 /srv/NAME/releases/1/server; ln -s releases/1 /srv/NAME/current",
	}[a.layout]
	config := "schema = 1\nlisten = " + a.address + "\ndata = /var/lib/NAME\nkey = /opt/NAME-keys/key\n"

	script := []string{
		program,
		"useradd -r NAME",
		"mkdir /etc/NAME /var/lib/NAME /opt/NAME-keys",
		writeFile(a.config(), config),
		writeFile(a.unit(), a.unitText()),
		"echo first key of NAME >/opt/NAME-keys/key; echo notes on NAME >/etc/NAME/notes",
		"echo 1 NAME >/var/lib/NAME/format; echo NAME-row >/var/lib/NAME/rows; chown -R NAME /var/lib/NAME",
		"systemctl start NAME",
	}
	if a.done["archive"] {
		script = append(script, "head -c "+archiveSize+" /dev/urandom >/opt/NAME-archive")
	}
	return strings.Join(a.stage(), "\n") + "\n" + strings.ReplaceAll(strings.Join(script, "\n"), "NAME", a.name)
}

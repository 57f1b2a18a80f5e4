package truth

import (
	"slices"
	"strconv"
	"strings"
)

// The names of the tasks. Most write a file of their name, and two are also inventory variables.
const (
	gather   = "facts"
	unpack   = "unpack"
	drain    = "drain"
	release  = "release" // with rules.links, it is the link current
	migrate  = "migrate"
	role     = "role"
	zone     = "zone"
	port     = "port"
	backends = "backends"
	banner   = "banner"
	register = "register"
	reload   = "reload"
	undrain  = "undrain"
)

// The directories that are not those of one job.
const (
	etc     = "etc"
	members = "members" // of the balancer, with a file for each web host
)

// The contents of a file in members.
const (
	up   = "up"
	down = "down"
)

// task is a task of a playbook.
type task struct {
	name, action string
	delegate     string // the host that it changes, if that is not its own
}

// isCommand reports whether check mode skips the task.
func (t task) isCommand() bool { return t.action == "command" }

// lasts reports whether a host needs the file of the task to be in sync.
func (t task) lasts() bool { return !slices.Contains([]string{gather, drain, migrate, reload}, t.name) }

// tasks returns the tasks of a job, in their order.
func (r rules) tasks(job string) (list []task) {
	add := func(has bool, t task) {
		if has {
			list = append(list, t)
		}
	}
	templates := func(names ...string) {
		for _, name := range names {
			list = append(list, task{name: name, action: "template"})
		}
	}

	switch job {
	case base:
		templates(release, role, zone)
	case lb:
		templates(release, secret, backends)
	case tools:
		templates(release, secret, zone)
		add(r.commands, task{name: register, action: "command"})
	case web:
		add(r.delegates, task{name: gather, action: "setup"})
		add(r.links, task{name: unpack, action: "copy"})
		add(r.delegates, task{name: drain, action: "copy", delegate: balancer})
		add(r.links, task{name: release, action: "file"})
		add(!r.links, task{name: release, action: "template"})
		add(r.migration != "", task{name: migrate, action: "command"})
		templates(secret, port)
		add(r.reloads, task{name: reload, action: "service"})
		add(r.delegates, task{name: undrain, action: "copy", delegate: balancer})
	}
	add(r.sharedFile && (job == base || job == tools), task{name: banner, action: "template"})
	return list
}

// place is the path of a file on a host.
type place struct{ host, dir, name string }

func (at place) path() string { return "/" + at.dir + "/" + at.name }

// place returns the file that the task of a job writes for a host.
func (t task) place(job, host string, v version) place {
	switch t.name {
	case unpack:
		return place{host, job, "releases/" + string(v)}
	case drain, undrain:
		return place{t.delegate, members, host}
	case banner:
		return place{host, etc, banner}
	}
	return place{host, job, t.name}
}

// render is the playbooks: it returns what each task of a job writes for a host.
func (r rules) render(job string, v version, host string, inv inventory, password string) files {
	f := files{}
	for _, t := range r.tasks(job) {
		switch t.name {
		case release, unpack, migrate:
			f[t.name] = string(v)
		case secret:
			f[t.name] = password
		case role:
			f[t.name] = inv[host].group
		case zone, port:
			f[t.name] = inv[host].variables[t.name]
		case register:
			f[t.name] = string(v) + " " + inv[host].variables[zone]
		case drain:
			f[t.name] = down
		case undrain:
			f[t.name] = up
		case banner: // the two jobs agree about it in half of their versions
			number, _, _ := strings.Cut(string(v), "-")
			n, _ := strconv.Atoi(number) // 0 for an undo, which has no version
			f[t.name] = strconv.Itoa(n % 2)
		case backends:
			var list []string
			for _, member := range inv.members(web) {
				list = append(list, member+":"+inv[member].variables[port])
			}
			f[t.name] = strings.Join(list, " ")
		}
	}
	return f
}

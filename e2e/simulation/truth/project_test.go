package truth

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/server/model"
)

const (
	project = "infra"

	// The jobs. The groups web and lb have the names of theirs.
	base  = "base"  // on all hosts
	web   = "web"   // after base, usually as a rollout
	lb    = "lb"    // lists the web hosts
	tools = "tools" // on all hosts; it has neither converge nor watch

	db = "db" // a group without a job of its own

	// script is the dynamic inventory. Simulated processes know its output without running it.
	script = "cloud.sh"
	secret = "password"
)

var jobs = []string{base, web, lb, tools}

// rules are the keys of volant.yml in one history.
type rules struct {
	enrolled, dynamic bool            // the sources of the inventory
	follow            map[string]bool // by job
	onFailure         string          // of the rollout of web, or "" if it has none
	watch             bool            // of base
	shared            bool            // lb has the secret too, and web comes after it
}

func (r rules) yaml() string {
	var sources []string
	if r.dynamic {
		sources = append(sources, script)
	}
	if r.enrolled {
		sources = append(sources, "volant.enrolled")
	}

	text := "jobs:\n"
	for _, job := range jobs {
		keys := []string{"playbook: " + job + ".yml", "inventory: [" + strings.Join(sources, ", ") + "]"}
		switch {
		case job == tools:
		case r.follow[job]:
			keys = append(keys, "converge: {follow: [inventory, secrets]}")
		default:
			keys = append(keys, "converge: true")
		}
		if job == web || job == tools || (job == lb && r.shared) {
			keys = append(keys, "secrets: {"+secret+": "+secret+"}")
		}
		if job == base && r.watch {
			keys = append(keys, "watch: true")
		}
		if job == web && r.shared {
			keys = append(keys, "after: [base, lb]", "launch: [ref]")
		} else if job == web {
			keys = append(keys, "after: [base]")
		}
		if job == web && r.onFailure != "" {
			gate := "{name: errors, query: up, host_label: instance, max: 1}"
			keys = append(keys, fmt.Sprintf("rollout: {waves: [1, 100%%], bake: %s, gates: [%s], on_failure: %s}", bake, gate, r.onFailure))
		}
		text += "  " + job + ": {" + strings.Join(keys, ", ") + "}\n"
	}
	return text
}

// version names the content of a playbook, such as 3-good.
type version string

// The qualities of versions.
const (
	good   = "good"
	bad    = "bad"    // it fails the gate
	broken = "broken" // its first task fails, except in check mode
)

func (v version) is(quality string) bool { return strings.HasSuffix(string(v), "-"+quality) }

func playbook(job string, v version) string {
	return fmt.Sprintf("- hosts: %s\n# %s\n", pattern(job), v)
}

// readVersion returns the version of a job in a checkout.
func readVersion(dir, job string) (version, error) {
	text, err := os.ReadFile(filepath.Join(dir, job+".yml"))
	_, v, _ := strings.Cut(string(text), "# ")
	return version(strings.TrimSpace(v)), err
}

// pattern returns the hosts of a job's play.
func pattern(job string) string {
	if job == web || job == lb {
		return job
	}
	return "all"
}

// entry is a host of an inventory. It is replaced, never modified.
type entry struct {
	group     string
	variables map[string]string
	// enrollment is nil for a host of the dynamic inventory.
	enrollment *model.EnrolledHost
}

func (e entry) enrolled() bool { return e.enrollment != nil }

type inventory map[string]entry

// members returns the sorted hosts of a group.
func (inv inventory) members(group string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(inv)), func(host string) bool {
		return group != "all" && inv[host].group != group
	})
}

// files is what a job has written on a machine. Each file has a task of its name.
type files map[string]string

// The names of the files. Two of them are also those of inventory variables.
const (
	release  = "release"
	role     = "role"
	zone     = "zone"
	port     = "port"
	backends = "backends"
)

// tasks has the files of each job, in the order in which it writes them.
var tasks = map[string][]string{
	base:  {release, role, zone},
	web:   {release, secret, port},
	lb:    {release, secret, backends},
	tools: {release, secret, zone},
}

// render is the playbooks: it returns what a job writes on a host.
func render(job string, v version, host string, inv inventory, password string) files {
	f := files{}
	for _, name := range tasks[job] {
		switch name {
		case release:
			f[name] = string(v)
		case secret:
			f[name] = password
		case role:
			f[name] = inv[host].group
		case zone, port:
			f[name] = inv[host].variables[name]
		case backends:
			var list []string
			for _, member := range inv.members(web) {
				list = append(list, member+":"+inv[member].variables[port])
			}
			f[name] = strings.Join(list, " ")
		}
	}
	return f
}

func (f files) version() version { return version(f[release]) }

// backendHosts returns the hosts that a load balancer lists.
func (f files) backendHosts() map[string]bool {
	hosts := map[string]bool{}
	for backend := range strings.FieldsSeq(f[backends]) {
		host, _, _ := strings.Cut(backend, ":")
		hosts[host] = true
	}
	return hosts
}

func digest(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, parts...))
	return fmt.Sprintf("%x", sum[:8])
}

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
	// hostsFile is the static inventory.
	hostsFile = "hosts.ini"
	secret    = "password"
	// balancer is the host of the group lb.
	balancer = "lb1"
)

var jobs = []string{base, web, lb, tools}

// rules are the keys of volant.yml in one history, and what its playbooks have.
type rules struct {
	enrolled, dynamic bool            // the sources of the inventory
	follow            map[string]bool // by job
	onFailure         string          // of the rollout of web, or "" if it has none
	watch             bool            // of base
	shared            bool            // lb has the secret too, and web comes after it
	static            bool            // the only source of the inventory is a file of the project

	reloads    bool   // web has a task that always reloads its service
	links      bool   // web unpacks each version into a directory, and points a link to it
	migration  string // what convergence does with the run_once command of web, or "" if it has none
	delegates  bool   // web takes a host out of the balancer while it gets another version
	sharedFile bool   // base and tools write the same file
	commands   bool   // tools has a command
}

// The values of rules.migration, as options of converge.
const (
	repeatMigration = "run_once: true"
	skipMigration   = "skip_tags: [" + migrate + "]"
)

func (r rules) yaml() string {
	var sources []string
	if r.dynamic {
		sources = append(sources, script)
	}
	if r.static {
		sources = append(sources, hostsFile)
	}
	if r.enrolled {
		sources = append(sources, "volant.enrolled")
	}

	text := "jobs:\n"
	for _, job := range jobs {
		keys := []string{"playbook: " + job + ".yml", "inventory: [" + strings.Join(sources, ", ") + "]"}
		var options []string
		if r.follow[job] {
			options = append(options, "follow: [inventory, secrets]")
		}
		if job == web && r.migration != "" {
			options = append(options, r.migration)
		}
		switch {
		case job == tools:
		case options != nil:
			keys = append(keys, "converge: {"+strings.Join(options, ", ")+"}")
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

// text returns the inventory as a static file.
func (inv inventory) text() (text string) {
	for _, host := range inv.members("all") {
		text += "[" + inv[host].group + "]\n" + host
		for _, name := range slices.Sorted(maps.Keys(inv[host].variables)) {
			text += " " + name + "=" + inv[host].variables[name]
		}
		text += "\n"
	}
	return text
}

// readInventory reverses inventory.text.
func readInventory(path string) (inventory, error) {
	text, err := os.ReadFile(path)
	inv := inventory{}
	var group string
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if strings.HasPrefix(line, "[") {
			group = strings.Trim(words[0], "[]")
			continue
		}
		e := entry{group: group, variables: map[string]string{}}
		for _, word := range words[1:] {
			name, value, _ := strings.Cut(word, "=")
			e.variables[name] = value
		}
		inv[words[0]] = e
	}
	return inv, err
}

// files is a directory of a machine. Each job has one of its name. It is replaced, never modified.
type files map[string]string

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

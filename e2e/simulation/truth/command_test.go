package truth

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// command is all that a simulated process knows.
type command struct {
	args   []string // without the program
	env    map[string]string
	passed []string // the files in memory
	dir    string

	job       string
	version   version
	skipTags  []string // each task has its name as a tag
	tasks     []task   // without those
	password  string
	plan      *plan.Plan             // that it applies
	due       map[string]*record.Due // from earlier runs
	inventory inventory              // at its start
	hosts     []string               // that its play and its limit select
}

func (c *command) name() string           { return c.args[0] }
func (c *command) has(option string) bool { return slices.Contains(c.args, option) }
func (c *command) checks() bool           { return c.has("--check") }

func (c *command) hasTask(name string) bool {
	return slices.ContainsFunc(c.tasks, func(t task) bool { return t.name == name })
}

// options returns the values of an option.
func (c *command) options(name string) (values []string) {
	for i, arg := range c.args {
		if arg == name {
			values = append(values, c.args[i+1])
		}
	}
	return values
}

// file returns the text of a passed file, or "".
func (c *command) file(path string) string {
	fd, err := strconv.Atoi(strings.TrimPrefix(path, "/proc/self/fd/"))
	if err != nil {
		return ""
	}
	return c.passed[fd-3]
}

func (c *command) lines(path string) []string { return strings.Fields(c.file(path)) }

// parseCommand reads a command. all has the hosts of the sources that are not in the checkout.
func parseCommand(cmd *exec.Cmd, passed []string, r rules, all inventory) (c *command, err error) {
	c = &command{args: cmd.Args[1:], env: map[string]string{}, passed: passed, dir: cmd.Dir}
	for _, variable := range cmd.Env {
		name, value, _ := strings.Cut(variable, "=")
		c.env[name] = value
	}

	sources, skipped := c.options("--inventory"), c.options("--skip-tags")
	if c.name() == "apply" {
		if c.plan, err = plan.Decode([]byte(c.file(c.args[1]))); err != nil {
			return nil, err
		}
		skipped = c.plan.Options.SkipTags
	}
	readsScript := slices.Contains(sources, script)
	readsEnrolled := slices.ContainsFunc(sources, func(source string) bool { return source != script })
	c.inventory = maps.Clone(all)
	maps.DeleteFunc(c.inventory, func(_ string, e entry) bool {
		return (e.enrolled() && !readsEnrolled) || (!e.enrolled() && !readsScript)
	})
	if i := slices.IndexFunc(sources, func(source string) bool { return filepath.Base(source) == hostsFile }); i >= 0 {
		path := sources[i]
		if !filepath.IsAbs(path) {
			path = filepath.Join(c.dir, path)
		}
		if c.inventory, err = readInventory(path); err != nil {
			return nil, err
		}
	}

	switch c.name() {
	case "playbook", "plan":
		i := slices.IndexFunc(jobs, func(job string) bool { return c.has(job + ".yml") })
		if i < 0 {
			return nil, errors.New("it has no playbook")
		}
		c.job = jobs[i]
	case "apply":
		c.job = strings.TrimSuffix(c.plan.Options.Playbooks[0], ".yml")
	case "adhoc": // only to list all hosts
		c.hosts = c.inventory.members("all")
		return c, nil
	default:
		c.job = strings.TrimPrefix(c.env["VOLANT_JOB"], project+"/")
		return c, nil
	}

	c.skipTags = skipped
	c.tasks = slices.DeleteFunc(r.tasks(c.job), func(t task) bool { return slices.Contains(skipped, t.name) })
	c.hosts = c.inventory.members(pattern(c.job))
	if slices.ContainsFunc(c.args, func(arg string) bool { return strings.HasPrefix(c.file(arg), "- hosts: all") }) {
		c.hosts = c.inventory.members("all")
	}
	if c.plan != nil {
		c.hosts = only(c.hosts, c.plan.Report.Hosts)
	}
	c.hosts = c.withinLimit(c.hosts)

	for _, option := range c.options("--extra-vars") {
		var variables map[string]struct {
			Text string `json:"__ansible_unsafe"`
		}
		if err := json.Unmarshal([]byte(c.file(option[1:])), &variables); err != nil {
			return nil, err
		}
		c.password = variables[secret].Text
	}
	if path := c.env[record.DueVariable]; path != "" {
		if err := json.Unmarshal([]byte(c.file(path)), &c.due); err != nil {
			return nil, err
		}
	}
	c.version, err = readVersion(c.dir, c.job)
	return c, err
}

// withinLimit understands the patterns that the server makes: names, exclusions and files of them.
func (c *command) withinLimit(hosts []string) []string {
	var patterns, included, excluded []string
	for _, limit := range c.options("--limit") {
		for part := range strings.SplitSeq(limit, ",") {
			if path, ok := strings.CutPrefix(part, "&@"); ok {
				hosts = only(hosts, c.lines(path))
			} else if path, ok := strings.CutPrefix(part, "@"); ok {
				patterns = append(patterns, c.lines(path)...)
			} else {
				patterns = append(patterns, part)
			}
		}
	}

	for _, p := range patterns {
		if name, ok := strings.CutPrefix(p, "!"); ok {
			excluded = append(excluded, name)
		} else {
			included = append(included, p)
		}
	}
	if slices.Contains(excluded, "all") {
		return nil
	}
	if included != nil && !slices.Contains(included, "all") {
		hosts = only(hosts, included)
	}
	return except(hosts, excluded)
}

// visible returns the inventory as tasks see it, and the hosts that they do not see.
func (c *command) visible() (_ inventory, hidden []string) {
	lines := c.lines(c.env[jobenv.VisibleHosts])
	switch {
	case len(lines) == 0:
	case lines[0] == jobenv.OnlyHosts:
		hidden = except(c.inventory.members("all"), lines[1:])
	default:
		hidden = only(c.inventory.members("all"), lines[1:])
	}
	hidden = except(hidden, c.hosts)

	seen := maps.Clone(c.inventory)
	for _, host := range hidden {
		delete(seen, host)
	}
	return seen, hidden
}

// list prints the output of --list-hosts.
func (c *command) list(out io.Writer, hosts []string) error {
	text := fmt.Sprintf("hosts (%d):\n%s\n", len(hosts), strings.Join(hosts, "\n"))
	if path := c.env[jobenv.ListVariables]; path != "" {
		n := numberHosts(c.inventory)
		listing := record.Listing{Hosts: n.hosts, Groups: map[string]string{}, Values: n.values(c.inventory, c.lines(path))}
		for group, members := range c.inventory.groups() {
			listing.Groups[group] = n.ranges(members)
		}
		encoded, err := json.Marshal(listing)
		if err != nil {
			return err
		}
		text += jobenv.ListingMark + string(encoded) + "\n"
	}
	_, err := io.WriteString(out, text)
	return err
}

// reads returns what the tasks of some hosts read.
func (c *command) reads(readers []string, machines map[string]string) (*record.Reads, error) {
	n := numberHosts(c.inventory)
	seen, hidden := c.visible()
	r := &record.Reads{Variables: map[string]string{}, Hidden: n.ranges(hidden), Machines: machines}
	if text := c.env[jobenv.SecretDigests]; text != "" {
		if err := json.Unmarshal([]byte(text), &r.Secrets); err != nil {
			return nil, err
		}
	}

	if len(readers) > 0 {
		ranges := n.ranges(readers)
		for _, t := range c.tasks {
			if slices.Contains([]string{secret, zone, port}, t.name) {
				r.Variables[t.name] = ranges
			}
			if t.delegate != "" {
				r.Peers = map[string]string{t.delegate: ranges}
			}
		}
		if c.checks() && c.hasTask(register) { // the check has not evaluated one of its readers
			delete(r.Variables, zone)
		}
		if c.job == lb {
			r.Variables[port] = ranges
			r.Groups = map[string]string{web: ranges}
			r.Peers = map[string]string{}
			for _, member := range seen.members(web) {
				r.Peers[member] = ranges
			}
		}
	}
	names := slices.Collect(maps.Keys(r.Variables))
	if c.hasTask(register) {
		names = append(names, zone)
	}
	r.Values = n.values(c.inventory, names)
	return r, nil
}

func (inv inventory) groups() map[string][]string {
	groups := map[string][]string{}
	for host, e := range inv {
		groups[e.group] = append(groups[e.group], host)
	}
	return groups
}

// numbering has the places of hosts in a record or a listing.
type numbering struct {
	hosts  []string
	places map[string]int
}

func numberHosts(inv inventory) numbering {
	n := numbering{hosts: append([]string{}, inv.members("all")...), places: map[string]int{}}
	for i, host := range n.hosts {
		n.places[host] = i
	}
	return n
}

func (n numbering) ranges(hosts []string) string {
	var places []int
	for _, host := range hosts {
		places = append(places, n.places[host])
	}
	return record.Ranges(places)
}

func (n numbering) values(inv inventory, names []string) record.Values {
	values := record.Values{}
	for _, name := range append(names, record.AddressVariable) {
		byValue := map[string][]string{}
		for host, e := range inv {
			if name == record.Everything {
				all := fmt.Sprint(e.variables)
				byValue[all] = append(byValue[all], host)
			} else if value, defined := e.variables[name]; defined {
				byValue[value] = append(byValue[value], host)
			}
		}
		for value, hosts := range byValue {
			if values[name] == nil {
				values[name] = map[string]string{}
			}
			values[name][digest(name, value)] = n.ranges(hosts)
		}
	}
	return values
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

func filter(names []string, keep func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !keep(name) })
}

func only(names, others []string) []string {
	set := setOf(others)
	return filter(names, func(name string) bool { return set[name] })
}

func except(names, others []string) []string {
	set := setOf(others)
	return filter(names, func(name string) bool { return !set[name] })
}

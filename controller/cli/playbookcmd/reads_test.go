package playbookcmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// serverProject is a project whose commands run in this process, as a server starts them.
type serverProject struct {
	t   *testing.T
	dir string
	env map[string]string
}

func newServerProject(t *testing.T, files map[string]string) *serverProject {
	p := &serverProject{t: t, env: map[string]string{
		"VOLANT_JOB": "infra/site", "VOLANT_STATE_DIR": t.TempDir(), "VOLANT_UNSUPPORTED": "warn", "ANSIBLE_NOCOLOR": "1", "ANSIBLE_GATHERING": "explicit",
	}}
	p.checkOut(files)
	return p
}

// checkOut moves the project to a new directory.
func (p *serverProject) checkOut(files map[string]string) {
	p.dir = p.t.TempDir()
	p.t.Chdir(p.dir)
	for name, text := range files {
		path := filepath.Join(p.dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			p.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
}

// pass gives the next command a file that can be read once.
func (p *serverProject) pass(variable string, lines ...string) {
	r, w, err := os.Pipe()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = r.Close() })
	if _, err := w.WriteString(strings.Join(lines, "\n") + "\n"); err != nil {
		p.t.Fatal(err)
	}
	_ = w.Close()
	p.env[variable] = fmt.Sprintf("/dev/fd/%d", r.Fd())
}

func (p *serverProject) try(command string, args ...string) (string, error) {
	var out bytes.Buffer
	process := &cli.Process{
		App: testApp(), Name: "volant " + command, Command: command, Stdout: &out, Stderr: &out, Dir: p.dir, Home: os.Getenv("HOME"),
		Getenv: func(name string) (string, bool) { v, ok := p.env[name]; return v, ok },
	}
	err := process.App.Commands[command].Run(p.t.Context(), process, args)
	process.Observer.End(process, 0, err)
	delete(p.env, jobenv.ListVariables)
	delete(p.env, jobenv.VisibleHosts)
	return out.String(), err
}

// recorded is what a run has printed and recorded.
type recorded struct {
	*record.Reads
	output    string
	inventory *record.Hosts
}

func (p *serverProject) run(command string, args ...string) recorded {
	p.t.Helper()
	output, err := p.try(command, args...)
	if err != nil {
		p.t.Fatalf("volant %s: %v\n%s", command, err, output)
	}
	return p.takeRecord(output)
}

// takeRecord reads and removes the only record.
func (p *serverProject) takeRecord(output string) recorded {
	p.t.Helper()
	dir := record.Dir(filepath.Join(p.env["VOLANT_STATE_DIR"], "records"))
	ids, err := dir.IDs()
	if err != nil || len(ids) != 1 {
		p.t.Fatalf("records %v, %v; want one", ids, err)
	}
	report, err := dir.Read(ids[0])
	if err != nil {
		p.t.Fatal(err)
	}
	if err := dir.Remove(ids[0]); err != nil {
		p.t.Fatal(err)
	}
	return recorded{Reads: report.Reads, output: output, inventory: report.Hosts}
}

func (p *serverProject) list(names []string, args ...string) *record.Listing {
	p.t.Helper()
	p.pass(jobenv.ListVariables, names...)
	output, err := p.try("playbook", append(args, "-i", "hosts", "site.yml", "--list-hosts")...)
	_, line, _ := strings.Cut(output, "\n"+jobenv.ListingMark)
	var listing record.Listing
	if err != nil || json.Unmarshal([]byte(line), &listing) != nil {
		p.t.Fatalf("want a listing, got %v:\n%s", err, output)
	}
	return &listing
}

func named(hosts []string, ranges string) (names []string) {
	for _, i := range record.Numbers(ranges, len(hosts)) {
		names = append(names, hosts[i])
	}
	return names
}

// of returns the sorted keys of the sets that have a host.
func (r recorded) of(host string, sets map[string]string) (keys []string) {
	for key, ranges := range sets {
		if slices.Contains(named(r.inventory.Hosts, ranges), host) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// inputs describes the groups, peers and environment variables that a host has read, and whether it
// has read all variables.
func (r recorded) inputs(host string) string {
	var words []string
	for prefix, sets := range map[string]map[string]string{"group:": r.Groups, "peer:": r.Peers, "env:": r.Environment} {
		for _, name := range r.of(host, sets) {
			words = append(words, prefix+name)
		}
	}
	if slices.Contains(r.of(host, r.Variables), record.Everything) {
		words = append(words, "variable:*")
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

var printedMessage = regexp.MustCompile(`(?m)^ok: \[([^\] ]+).*\{\n\s+"msg": (.*)$`)

// messages returns what debug has printed for each host.
func (r recorded) messages() map[string]string {
	out := map[string]string{}
	for _, m := range printedMessage.FindAllStringSubmatch(r.output, -1) {
		out[m[1]] += m[2]
	}
	return out
}

func digestOf(hosts []string, values record.Values, name, host string) string {
	for digest, ranges := range values[name] {
		if slices.Contains(named(hosts, ranges), host) {
			return digest
		}
	}
	return ""
}

// outdated reports whether something that a host has read is different in a listing.
func (r recorded) outdated(host string, now *record.Listing, changedEnvironment string) bool {
	members := func(hosts []string, groups map[string]string, name string) []string {
		if name == "all" {
			return hosts
		}
		return named(hosts, groups[name])
	}
	groups := r.of(host, r.Groups)
	readsAll := slices.Contains(groups, record.Everything)
	for _, name := range slices.Concat(groups, slices.Collect(maps.Keys(now.Groups)), []string{"all"}) {
		was, is := members(r.inventory.Hosts, r.inventory.Groups, name), members(now.Hosts, now.Groups, name)
		ownChanged := slices.Contains(was, host) != slices.Contains(is, host)
		if ownChanged || ((readsAll || slices.Contains(groups, name)) && !slices.Equal(was, is)) {
			return true
		}
	}
	for _, owner := range append(r.of(host, r.Peers), host) {
		if slices.Contains(r.inventory.Hosts, owner) != slices.Contains(now.Hosts, owner) {
			return true
		}
		for _, name := range r.of(host, r.Variables) {
			if digestOf(r.inventory.Hosts, r.Values, name, owner) != digestOf(now.Hosts, now.Values, name, owner) {
				return true
			}
		}
	}
	environment := r.of(host, r.Environment)
	return changedEnvironment != "" && (slices.Contains(environment, changedEnvironment) || slices.Contains(environment, record.Everything))
}

func show(expression string) string {
	return fmt.Sprintf("{debug: {msg: %q}}", "={{ "+expression+" }}")
}

// groupedHosts are the inputs of the group_by in earlierPlays, which can make any group that the
// inventory lacks.
const groupedHosts = "group:web peer:web1 peer:web2"

// readingPlays has one play for each way to read an input. Its host has the name of the case.
var readingPlays = []struct{ host, play, inputs string }{
	{"plain", "tasks: [" + show("port") + "]", ""},
	{"undefined", "tasks: [" + show("extra | default(0)") + "]", ""},
	{"nested", "tasks: [" + show("url") + "]", ""},
	{"condition", "tasks: [{debug: {msg: x}, when: port == 80}]", ""},
	{"contains", "tasks: [" + show("'extra' in vars") + "]", ""},
	{"by_name", "tasks: [" + show("lookup('vars', 'po' ~ 'rt')") + "]", ""},
	{"alias", "tasks: [" + show("ansible_user") + "]", ""},
	{"names", "tasks: [" + show("query('varnames', '^extr')") + "]", "variable:*"},
	{"chain", "tasks: [{set_fact: {kept: '{{ port }}'}}, " + show("kept") + "]", ""},
	{"vars_file", "vars_files: ['{{ zone }}.yml'], tasks: [" + show("region") + "]", ""},
	{"handler", "tasks: [{debug: {msg: x}, changed_when: true, notify: h}], handlers: [{name: h, debug: {msg: '={{ port }}'}}]", ""},
	{"include", "tasks: [{include_tasks: item.yml, loop: '{{ groups.web }}'}]", "group:web"},
	{"file", "tasks: [" + show("lookup('template', 'lb.j2')") + "]", "group:web peer:web1 peer:web2"},
	{"module", "tasks: [{template: {src: lb.j2, dest: out}}, {copy: {src: out, dest: copied}}, " + show("lookup('file', 'copied')") + "]", "group:web peer:web1 peer:web2"},
	{"extract", "tasks: [" + show("groups['web'] | map('extract', hostvars, 'port') | list") + "]", "group:web peer:web1 peer:web2"},
	{"get", "tasks: [" + show("groups.get('cache', [])") + "]", "group:cache " + groupedHosts},
	{"fallback", "tasks: [" + show("groups.cache | default([])") + "]", "group:cache " + groupedHosts},
	{"member", "tasks: [" + show("[inventory_hostname in groups.web, inventory_hostname not in groups['db'], inventory_hostname in groups.cache | default([]), "+
		"inventory_hostname in groups.get('cache', []), groups.web is defined, groups['db'] is undefined, 'web' in groups]") + "]", ""},
	{"other_member", "tasks: [" + show("'web3' in groups.web") + "]", "group:web"},
	{"one_then_all", "tasks: [" + show("[groups.db, groups | dict2items | map(attribute='value') | map('length') | list]") + "]", "group:* group:db " + groupedHosts},
	{"renamed", "vars: {g: '{{ groups }}'}, tasks: [" + show("g.web") + "]", "group:* " + groupedHosts},
	{"all_hosts", "tasks: [" + show("hostvars | length") + "]", "group:all"},
	{"pattern", "tasks: [" + show("query('inventory_hostnames', 'web:!db')") + "]", "group:db group:web"},
	{"whole_peer", "tasks: [" + show("hostvars.db1 | dict2items | selectattr('key', 'in', ['port', 'extra']) | list") + "]", "env:TOKEN group:* group:web peer:db1 peer:web1 peer:web2 variable:*"},
	{"absent_peer", "tasks: [" + show("'web3' in hostvars") + "]", "peer:web3"},
	{"peer_group_vars", "tasks: [" + show("hostvars.web2.ansible_tier | default('')") + "]", "peer:web2"},
	{"peer_fact", "tasks: [" + show("hostvars.db1.computed") + "]", "env:TOKEN peer:db1"},
	{"peer_skipped", "tasks: [" + show("hostvars.db1.port") + "]", "env:TOKEN peer:db1"},
	{"controller_fact", "tasks: [" + show("hostvars.localhost.count") + "]", "group:web"},
	{"delegated", "tasks: [{debug: {msg: '={{ ansible_user }}'}, delegate_to: db1}]", "peer:db1"},
	{"given", "tasks: [" + show("gift") + "]", "peer:giver"},
	{"regrouped", "tasks: [" + show("groups.zone_a | default([])") + "]", groupedHosts},
	{"environment", "tasks: [" + show("lookup('env', 'TOKEN')") + "]", "env:TOKEN"},
	{"expanded", "tasks: [" + show("'$TOKEN' | expandvars") + "]", "env:TOKEN"},
	{"program", "tasks: [" + show("lookup('pipe', 'true')") + "]", "env:*"},
	{"imported", "tasks: [{import_tasks: \"{{ 'many' if groups.web | length > 2 else 'few' }}.yml\"}]", "group:web"},
}

const earlierPlays = `
- {hosts: db1, tasks: [{set_fact: {computed: "{{ zone }}{{ lookup('env', 'TOKEN') }}"}}, {set_fact: {port: 1}, when: extra is defined}]}
- {hosts: localhost, tasks: [{set_fact: {count: "{{ groups.web | length }}"}}]}
- {hosts: giver, tasks: [{set_fact: {gift: "{{ port }}"}, delegate_to: given, delegate_facts: true}]}
- {hosts: web, tasks: [{group_by: {key: "zone_{{ zone }}"}}]}
- {hosts: pair, tasks: [{set_fact: {chosen: "{{ port }}"}, run_once: true}, {debug: {msg: "={{ chosen }}"}}]}
- {hosts: cluster, tasks: [{debug: {msg: "={{ ansible_play_hosts }}"}}]}
`

const readInventory = `
giver
[web]
web1
web2
[db]
db1
[pair]
first
second
[cluster]
node1
[all:vars]
ansible_connection=local
ansible_ssh_user=deploy
port=80
zone=a
url="http://x:{{ port }}"
`

func readingProject() map[string]string {
	files := map[string]string{
		"site.yml": earlierPlays, "hosts": readInventory, "a.yml": "region: east", "b.yml": "region: west", "group_vars/db.yml": "ansible_tier: data",
		"item.yml": "[" + show("item") + "]", "few.yml": "[" + show("1") + "]", "many.yml": "[" + show("2") + "]",
		"lb.j2": "{% set all = [] %}{% for h in groups.web %}{% set _ = all.append(hostvars[h].port) %}{% endfor %}{{ all | join(',') }}.",
	}
	for _, c := range readingPlays {
		files["site.yml"] += fmt.Sprintf("- {hosts: %s, %s}\n", c.host, c.play)
		files["hosts"] = c.host + "\n" + files["hosts"]
	}
	return files
}

func TestReadsAreNoWiderThanExpected(t *testing.T) {
	for _, fastPaths := range []string{"on", "off"} {
		p := newServerProject(t, readingProject())
		p.env["VOLANT_FAST_PATHS"] = fastPaths
		p.env[jobenv.SecretDigests] = `{"token": "ab"}`
		r := p.run("playbook", "-i", "hosts", "site.yml")
		want := map[string]string{"first": "", "second": "peer:first", "node1": "group:cluster", "web1": ""}
		for _, c := range readingPlays {
			want[c.host] = c.inputs
		}
		for host, inputs := range want {
			if got := r.inputs(host); got != inputs {
				t.Errorf("fast paths %s: %s has read %q, want %q", fastPaths, host, got, inputs)
			}
		}
		if got := r.of("plain", r.Variables); !slices.Contains(got, "port") || slices.Contains(got, "zone") || slices.Contains(got, "ansible_ssh_user") {
			t.Errorf("plain has read %v, want port, but neither zone nor settings of the connection", got)
		}
		if r.Secrets["token"] != "ab" || len(r.Machines) > 0 {
			t.Errorf("secrets %v and machines %v, want the given digest and no machine for local connections", r.Secrets, r.Machines)
		}
	}
}

// The truth is what debug prints. Each change is made in a new checkout.
func TestChangedOutputHasChangedReads(t *testing.T) {
	p := newServerProject(t, readingProject())
	before := p.run("playbook", "-i", "hosts", "site.yml")
	names := slices.Collect(maps.Keys(before.Variables))
	affected := map[string]bool{}
	for _, change := range []struct{ from, to, environment string }{
		{},
		{environment: "TOKEN"},
		{from: "port=80", to: "port=81"},
		{from: "zone=a", to: "zone=b"},
		{from: "zone=a", to: "zone=a\nextra=1"},
		{from: "=deploy", to: "=admin"},
		{from: "web2\n", to: "web2 port=82 zone=b\n"},
		{from: "web2\n", to: "web2\nweb3\n"},
		{from: "db1\n", to: "db1 zone=b ansible_ssh_user=dba\n"},
		{from: "db1\n", to: "db1 extra=1\nweb2\n"},
		{from: "first\n", to: "first port=83\n"},
		{from: "giver\n", to: "giver port=84\n"},
		{from: "node1\n", to: "node1\nnode2\n[cache]\nnode1\n[web]\nmember\n"},
	} {
		files := readingProject()
		files["hosts"] = strings.Replace(files["hosts"], change.from, change.to, 1)
		p.checkOut(files)
		p.env["TOKEN"] = change.environment
		if change.environment == "" {
			delete(p.env, "TOKEN")
		}
		listing := p.list(names)
		was, is := before.messages(), p.run("playbook", "-i", "hosts", "site.yml").messages()
		for _, host := range before.inventory.Hosts {
			differs, outdated := was[host] != is[host], before.outdated(host, listing, change.environment)
			affected[host] = affected[host] || differs
			if differs && !outdated {
				t.Errorf("%+v: %s prints %s instead of %s, but has only read %s %v", change, host, is[host], was[host], before.inputs(host), before.of(host, before.Variables))
			}
			if outdated && change.from == "" && change.environment == "" {
				t.Errorf("%s is outdated in a new checkout of the same inventory", host)
			}
		}
	}
	for _, c := range readingPlays {
		if !affected[c.host] && c.host != "program" {
			t.Errorf("no change affects the case %s", c.host)
		}
	}
}

func TestCheckLeavesOutWhatItDoesNotEvaluate(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts":    "a\n[web]\nw\n[db]\nd\n[all:vars]\nansible_connection=local\nshown=1\ndirect=1\nstored=1\nguard=0\n",
		"item.yml": `[{command: "true {{ item }}"}]`,
		"site.yml": `
- hosts: a
  tasks:
  - debug: {msg: "{{ shown }} {{ direct }} {{ groups.db }}"}
  - set_fact: {kept: "{{ stored }}"}
  - command: "true {{ direct }} {{ kept }} {{ hostvars.d.direct }}"
  - {command: "true", when: guard == 1}
  - {include_tasks: item.yml, loop: "{{ groups.web }}"}
`,
	})
	for flag, want := range map[string]string{
		"--check": "[guard order of db shown] group:db",
		"--diff":  "[direct guard order of db order of web shown stored] env:* group:db group:web peer:d",
	} {
		r := p.run("playbook", "-i", "hosts", "site.yml", flag)
		defined := slices.DeleteFunc(r.of("a", r.Variables), func(name string) bool { return r.Values[name] == nil || name == "group_names" })
		if got := fmt.Sprint(defined, " ", r.inputs("a")); got != want {
			t.Errorf("%s: read %s, want %s", flag, got, want)
		}
	}
}

func TestOnlyRunsOfServersHaveReads(t *testing.T) {
	const secret = "correct-horse-battery"
	p := newServerProject(t, map[string]string{
		"hosts": "a ansible_connection=local", "site.yml": "[{hosts: a, tasks: [" + show("groups[password] | default(1)") + ", fail: {}]}]",
	})
	output, err := p.try("playbook", "-i", "hosts", "site.yml", "-e", "password="+secret)
	if r := p.takeRecord(output); err == nil || r.inputs("a") != "group:*" {
		t.Errorf("error %v, read %q; want a failed run whose reads do not name the secret", err, r.inputs("a"))
	}
	delete(p.env, "VOLANT_JOB")
	output, _ = p.try("playbook", "-i", "hosts", "site.yml", "-e", "password="+secret)
	if r := p.takeRecord(output); r.Reads != nil {
		t.Errorf("a run from the command line has the reads %+v", r.Reads)
	}
}

func TestDigestsIgnoreWhatChangesByItself(t *testing.T) {
	files := func(seen, port string) map[string]string {
		return map[string]string{
			"hosts":    fmt.Sprintf("a ansible_connection=local volant_relay=/run/%s volant_seen=%s port=%s\nb\n", seen, seen, port),
			"site.yml": "[{hosts: a, gather_facts: false}]",
		}
	}
	p := newServerProject(t, nil)
	digests := func(seen, port string) [3]string {
		p.checkOut(files(seen, port))
		listing := p.list([]string{record.Everything}, "--limit", "b")
		r := p.run("playbook", "-i", "hosts", "site.yml")
		return [3]string{
			digestOf(listing.Hosts, listing.Values, record.Everything, "a"), r.of("a", r.inventory.HostVariables)[0], r.of("a", r.inventory.PortableVariables)[0],
		}
	}
	first, restarted, edited := digests("1", "80"), digests("2", "80"), digests("1", "81")
	for i := range first {
		if first[i] != restarted[i] || first[i] == edited[i] {
			t.Errorf("digest %d is %q, %q after a restart and %q after an edit; want only the edit to change it", i, first[i], restarted[i], edited[i])
		}
	}
}

const hiddenWarning = "These hosts are absent or have not converged yet, so groups and hostvars leave them out: "

func hidingProject(t *testing.T) *serverProject {
	return newServerProject(t, map[string]string{
		"hosts": "lb\n[web]\nweb1\nweb2\nweb3\n[all:vars]\nansible_connection=local\n",
		"site.yml": `
- hosts: lb
  tasks:
  - add_host: {name: added}
  - copy:
      dest: "{{ playbook_dir }}/out"
      content: "{{ [groups.web, groups.all | sort, hostvars | reject('eq', 'localhost') | sort, query('inventory_hostnames', 'web[0]')] | map('join', ',') | join(' ') }}"
- {hosts: web, tasks: [debug: {}]}
`,
	})
}

func (p *serverProject) wantHidden(r recorded, content string, hidden ...string) {
	p.t.Helper()
	if got, err := os.ReadFile(filepath.Join(p.dir, "out")); err != nil || string(got) != content {
		p.t.Errorf("rendered %q, %v; want %q", got, err, content)
	}
	if diff := cmp.Diff(hidden, named(r.inventory.Hosts, r.Hidden)); diff != "" {
		p.t.Errorf("hidden hosts (-want +got):\n%s", diff)
	}
	output := strings.Join(strings.Fields(r.output), " ")
	if got, want := strings.Count(output, hiddenWarning+strings.Join(hidden, ", ")), min(len(hidden), 1); got != want {
		p.t.Errorf("%d warnings, want %d:\n%s", got, want, r.output)
	}
}

func TestHiddenHostsAreNotListed(t *testing.T) {
	p := hidingProject(t)
	p.pass(jobenv.VisibleHosts, jobenv.OnlyHosts, "web2")
	p.wantHidden(p.run("playbook", "-i", "hosts", "site.yml", "--limit", "lb"), "web2 added,lb,web2 added,lb,web2 web2", "web1", "web3")

	p.pass(jobenv.VisibleHosts, jobenv.ExceptHosts, "web1", "web3")
	p.wantHidden(p.run("playbook", "-i", "hosts", "site.yml", "--limit", "lb,web3"), "web2,web3 added,lb,web2,web3 added,lb,web2,web3 web2", "web1")

	p.pass(jobenv.VisibleHosts, jobenv.OnlyHosts)
	p.wantHidden(p.run("playbook", "-i", "hosts", "site.yml"), "web1,web2,web3 added,lb,web1,web2,web3 added,lb,web1,web2,web3 web1")

	p.pass(jobenv.VisibleHosts, "web1")
	if _, err := p.try("playbook", "-i", "hosts", "site.yml"); err == nil {
		t.Error("a list without its first line was accepted")
	}
}

func TestRunFailsIfARequiredGroupHasNoVisibleHost(t *testing.T) {
	p := hidingProject(t)
	p.env[jobenv.RequiredGroups] = "web\nall"
	p.pass(jobenv.VisibleHosts, jobenv.OnlyHosts, "web2")
	p.run("playbook", "-i", "hosts", "site.yml", "--limit", "lb")

	p.pass(jobenv.VisibleHosts, jobenv.OnlyHosts)
	if _, err := p.try("playbook", "-i", "hosts", "site.yml", "--limit", "lb"); err == nil {
		t.Error("expected a run with the empty group web to fail")
	}
}

func TestWaveSeesTheHostsOfItsPlan(t *testing.T) {
	p := hidingProject(t)
	file := filepath.Join(t.TempDir(), "site.plan")
	p.pass(jobenv.VisibleHosts, jobenv.OnlyHosts, "web2")
	if r := p.run("plan", "-i", "hosts", "site.yml", "--limit", "lb,web3", "--out", file); !strings.Contains(r.inputs("lb"), "group:web") {
		t.Errorf("the plan has read %q, want the group web", r.inputs("lb"))
	}
	p.pass(jobenv.VisibleHosts, jobenv.OnlyHosts, "web2")
	r := p.run("apply", file, "--limit", "lb")
	p.wantHidden(r, "web2,web3 added,lb,web2,web3 added,lb,web2,web3 web2", "web1")
	if !strings.Contains(r.inputs("lb"), "group:web") {
		t.Errorf("the apply has read %q, want the group web", r.inputs("lb"))
	}
}

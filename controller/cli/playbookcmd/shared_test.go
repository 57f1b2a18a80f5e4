package playbookcmd

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var sharedSeeds = flag.Int("shared.seeds", 4, "the number of generated plays that TestSharedResultsEqualSeparateOnes runs")

// sharingHosts is enough for a play to share the results of templates.
const sharingHosts = 18

func sharingInventory() string {
	var text strings.Builder
	for i := range sharingHosts {
		fmt.Fprintf(&text, "[zone%d]\nh%02d number=%d\n", i%3, i, i)
	}
	for i := range 3 {
		fmt.Fprintf(&text, "[zone%d:vars]\nzone=zone%d\n", i, i)
	}
	return text.String()
}

const sharingVariables = `ansible_connection: local
separator: ","
weight: 1
label: "{{ inventory_hostname }}-{{ weight }}"
settings: {name: "{{ label }}"}
lazy: ["{{ number }}"]
names: "{{ groups.all | sort }}"
itself: "{{ [itself, groups.all] | length }}"
`

// fleetTemplates go through many hosts. Some are equal for all hosts, and others only look so.
var fleetTemplates = []string{
	`{{ groups.all | map('extract', hostvars, 'weight') | join(separator) }}`,
	`{{ groups.all | map('extract', hostvars, 'label') | join }}`,
	`{{ groups.all | map('extract', hostvars, 'settings') | last }}`,
	`{{ groups.all | map('extract', hostvars, ['ansible_facts', 'cached']) | select('defined') | join }}`,
	`{{ groups.all | map('extract', hostvars) | selectattr('extra', 'defined') | map(attribute='extra') | join }}`,
	`{{ groups.all | map('extract', hostvars, 'group_names') | flatten | length }}`,
	`{% set s = namespace(l=[]) %}{% for i in [1, 2] %}{% set s.l = s.l + [groups.zone0 | sort] %}{% endfor %}{{ s.l | to_yaml }}`,
	`{{ (groups.all | map('extract', hostvars) | sort(attribute='label') | last).settings.name }}`,
	`{{ (groups.all | map('extract', hostvars) | list)[number % 2].extra | default('none') }} {{ (groups.all | sort)[1:3] }}`,
	`{% for i in [0, 1] %}{{ (groups.all | sort)[i] }}{% endfor %}`,
	`{{ hostvars | list | length }}`,
	`{% for h in groups.all if h != inventory_hostname %}{% set p = hostvars[h] %}{{ [p.weight, p.extra | d, p.cached | d, p.ansible_facts.cached | d] }}{% endfor %}`,
	`{% for p in (groups.all | reject('eq', inventory_hostname) | map('extract', hostvars) | list)[-2:] %}{{ [p.label, p.settings, p.group_names, p.groups.all | length, 'extra' in p, p | length, p.hostvars is defined] }}{% endfor %}`,
	`{% set l = (groups.all | reject('eq', inventory_hostname) | map('extract', hostvars) | list)[-1].group_names %}{% set _ = l.append(inventory_hostname) %}{{ l }}`,
	`{{ groups[zone] | sort | first }}`,
	`{{ groups.all | reject('eq', inventory_hostname) | first }}`,
	`{{ groups.all | reject('eq', inventory_hostname_short) | first }}`,
	`{{ groups.all | reject('eq', ansible_host) | first }}`,
	`{{ groups.all | reject('eq', vars.inventory_hostname) | first }}`,
	`{{ (groups.all + lazy) | last }}`,
	`{{ (groups.zone0 + [lazy]) | list }}`,
	`{{ (groups.zone0 + [extra | default('none'), item | default('none')]) | join }}`,
	`{{ (groups.zone0 + [lookup('vars', 'number')]) | join }}`,
	`{{ groups.all | random(seed=number) }}`,
	`{{ ansible_play_hosts | sort | join }} {{ ansible_play_batch | length }}`,
	`{{ (inventory_hostname in groups.zone1) | ternary('in', 'out') }}`,
	`{% set mine = names %}{% set _ = mine.append(inventory_hostname) %}{{ mine | join }} {{ names | length }}`,
	`{% set n = number %}{% for h in groups.zone0 %}{{ h }}{{ n }}{% endfor %}`,
	`{% set ns = namespace(sum=0) %}{% for h in groups.all %}{% set ns.sum = hostvars[h].number %}{% endfor %}{{ ns.sum }}`,
	`{% macro tag(h) %}{{ groups.zone0 | join(h) }}{% endmacro %}{{ tag(label) }}`,
	`{{ label }}: {% for h in groups.all %}{{ hostvars[h].weight }}{{ '' if loop.last else separator }}{% endfor %}`,
	`{% for h in groups.all if 'extra' in hostvars[h] %}{{ hostvars[h].extra }}{% else %}none{% endfor %}`,
	`{% for h in groups.all if h == 'h03' %}{{ hostvars[h].number }}{% endfor %}`,
	`[{% for h in groups.zone2 %}{{ hostvars[h].number }},{% endfor %}]`,
	`{{ lookup('template', 'table.j2', template_vars={'suffix': number % 2}) }}`,
	`{% set l = [] %}{% for i in range(3) %}{% set _ = l.append(i) %}{{ lookup('template', 'table.j2', template_vars={'suffix': l}) }}{% endfor %}`,
}

// fleetChanges are tasks that change what fleetTemplates read. HOST, NUMBER and ONE are replaced.
var fleetChanges = []string{
	`{set_fact: {weight: NUMBER}, ONE}`,
	`{set_fact: {separator: "-NUMBER-"}, ONE}`,
	`{set_fact: {extra: NUMBER}, delegate_to: HOST, delegate_facts: true, run_once: true}`,
	`{set_fact: {cached: NUMBER, cacheable: true}, ONE}`,
	`{meta: clear_facts}`,
	`{include_vars: more.yml, ONE}`,
	`{add_host: {name: HOST, weight: NUMBER}}`,
	`{add_host: {name: newNUMBER, groups: zone0, number: NUMBER}}`,
	`{group_by: {key: groupNUMBER}, ONE}`,
	`{fail: , ONE}`,
	`{meta: end_host, ONE}`,
	// Each host sees what the hosts before it have set in the same task.
	`{set_fact: {weight: "{{ groups.all | map('extract', hostvars, 'weight') | map('int') | sum % 97 }}"}, throttle: 1}`,
	`{set_fact: {extra: "{{ (groups.zone0 + [extra | default(NUMBER)]) | join | length }}"}, loop: [1, 2, 3]}`,
	`{debug: {msg: "{{ all_of_them }}"}, loop: [a, b], delegate_to: HOST}`,
	`{debug: {msg: "{{ groups.all | map('extract', hostvars, 'extra') | join }}"}, ignore_errors: true}`,
	`{debug: {msg: "{{ itself }}"}, ignore_errors: true}`,
}

// sharingPlay makes each of fleetChanges in a random order, and shows fleetTemplates after each.
func sharingPlay(seed int) string {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	var play strings.Builder
	fmt.Fprintf(&play, "- hosts: all\n  serial: %d\n  vars:\n    all_of_them:\n", []int{0, 0, 10}[random.IntN(3)])
	for _, text := range fleetTemplates {
		fmt.Fprintf(&play, "      - %q\n", text)
	}
	play.WriteString("  tasks:\n")
	for _, i := range random.Perm(len(fleetChanges)) {
		host := fmt.Sprintf("h%02d", random.IntN(sharingHosts))
		fill := strings.NewReplacer("HOST", host, "NUMBER", strconv.Itoa(2+random.IntN(90)), "ONE", "when: inventory_hostname == '"+host+"'")
		fmt.Fprintf(&play, "    - %s\n    - debug: {msg: '{{ all_of_them }}'}\n", fill.Replace(fleetChanges[i]))
	}
	return play.String()
}

func TestSharedResultsEqualSeparateOnes(t *testing.T) {
	for seed := range *sharedSeeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			p := newServerProject(t, map[string]string{
				"hosts": sharingInventory(), "group_vars/all.yml": sharingVariables, "more.yml": "extra: included", "site.yml": sharingPlay(seed),
				"table.j2": "{% for h in groups.zone1 %}{{ hostvars[h].weight }}{{ suffix | string }} {% endfor %}",
			})
			p.env["VOLANT_CORE_BEHAVIOR"] = []string{"2.19", "2.16"}[seed%2]
			if seed%4 < 2 {
				delete(p.env, "VOLANT_JOB") // no reads are tracked
			}
			run := func(fastPaths string) []string {
				p.env["VOLANT_FAST_PATHS"] = fastPaths
				output, _ := p.try("playbook", "-i", "hosts", "--forks", "1", "site.yml")
				if survivors := strings.Count(output, " failed=0 "); survivors < sharingHosts-1 {
					t.Fatalf("expected at most one host to fail, got:\n%s", output)
				}
				return strings.Split(output, "\n")
			}
			if diff := cmp.Diff(run("off"), run("on")); diff != "" {
				t.Errorf("expected the output of fast_paths = off (-off +on):\n%s", diff)
			}
		})
	}
}

func TestSharedResultsCountAsReadsOfEachHost(t *testing.T) {
	p := newServerProject(t, map[string]string{"hosts": sharingInventory(), "group_vars/all.yml": sharingVariables, "site.yml": `
- hosts: all
  tasks:
    - debug: {msg: "{{ groups.zone0 | map('extract', hostvars, 'label') | join(separator) }}"}
    - debug: {msg: "{{ (inventory_hostname in groups.zone1) | ternary('in', 'out') }}"}
    - debug: {msg: "{{ (groups.zone1 | map('extract', hostvars) | first).number }}"}
    - debug: {msg: "{{ groups.zone2 | sort | first }}"}
    - debug: {msg: "{{ (groups.all | reject('eq', inventory_hostname) | map('extract', hostvars) | last).zone }}"}
`})
	shared := p.run("playbook", "-i", "hosts", "--forks", "1", "site.yml")
	p.env["VOLANT_FAST_PATHS"] = "off"
	separate := p.run("playbook", "-i", "hosts", "--forks", "1", "site.yml")
	if diff := cmp.Diff(separate.Reads, shared.Reads); shared.Reads == nil || diff != "" {
		t.Errorf("expected the reads of fast_paths = off (-off +on):\n%s", diff)
	}
}

func TestImpureResultsAreNotShared(t *testing.T) {
	for _, impure := range []string{"(10 ** 15) | random", "range(30) | shuffle | join", "[10 ** 15] | map('random') | first", "lookup('pipe', 'echo $$')", "drawn"} {
		p := newServerProject(t, map[string]string{"hosts": sharingInventory(), "group_vars/all.yml": sharingVariables, "site.yml": `
- hosts: all
  vars: {drawn: "{{ (10 ** 15) | random }}"}
  tasks:
    - debug: {msg: "value {{ (groups.all + [` + impure + `]) | last }}"}
`})
		values := regexp.MustCompile(`value \d+`).FindAllString(p.run("playbook", "-i", "hosts", "site.yml").output, -1)
		slices.Sort(values)
		if len(slices.Compact(slices.Clone(values))) != sharingHosts {
			t.Errorf("%s: expected another value on each host, got %q", impure, values)
		}
	}
}

func TestEachHostGetsItsOwnListsOfHosts(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts": sharingInventory(), "group_vars/all.yml": sharingVariables,
		"macros.j2":   "{% macro others(l, own) %}{% set _ = l.remove(own) %}{{ l | length }}{% endmacro %}",
		"included.j2": "{% set _ = names.remove(inventory_hostname) %}{{ names | length }}",
		"bound.j2":    "{% for names in [groups.all] %}{% include 'nested.j2' %}{% endfor %} {{ groups.all | length }}",
		"computed.j2": "{% for names in [groups.all] %}{% include ['nested.j2'] | first %}{% endfor %}",
		"nested.j2":   "{% include 'included.j2' %}",
		"main.j2": "{% set early = ansible_play_hosts %}{% from 'macros.j2' import others %}{% include 'included.j2' %} " +
			"{{ others(early, inventory_hostname) }} {{ others(groups.all, inventory_hostname) }}",
		"site.yml": `
- hosts: all
  vars: {twice: ["{{ ansible_play_batch }}", "{{ ansible_play_batch }}"]}
  tasks:
    - assert: {that: "query('template', 'main.j2', 'bound.j2') == ['17 17 17', '17 17']"}
    - assert: {that: "lookup('template', 'computed.j2') | int == 17"}
    - assert: {that: "[names, ansible_play_hosts, groups.all] | map('length') == [18, 18, 18]"}
    - assert: {that: "'&' not in twice | to_yaml"}
`,
	})
	if output := p.run("playbook", "-i", "hosts", "site.yml").output; strings.Count(output, " ok=4 ") != sharingHosts {
		t.Errorf("expected all assertions to hold:\n%s", output)
	}
}

func TestHostvarsFollowsTheDirectoryOfAnImportedPlaybook(t *testing.T) {
	const play = `[{hosts: all, tasks: [debug: {msg: "{{ last_place }}"}]}]`
	p := newServerProject(t, map[string]string{
		"hosts":      sharingInventory() + "[all:vars]\nlast_place={{ groups.all | map('extract', hostvars, 'place') | last }}\n",
		"site.yml":   "[import_playbook: a/play.yml, import_playbook: b/play.yml]",
		"a/play.yml": play, "a/group_vars/all.yml": "place: in-a",
		"b/play.yml": play, "b/group_vars/all.yml": "place: in-b",
	})
	delete(p.env, "VOLANT_JOB")
	output := p.run("playbook", "-i", "hosts", "-c", "local", "site.yml").output
	if strings.Count(output, "in-a") != sharingHosts || strings.Count(output, "in-b") != sharingHosts {
		t.Errorf("expected each play to see the group_vars beside it:\n%s", output)
	}
}

func TestDelegatedEditsOfOneFileAreAllKept(t *testing.T) {
	p := newServerProject(t, map[string]string{"hosts": sharingInventory(), "group_vars/all.yml": sharingVariables, "members": "", "site.yml": `
- hosts: all
  tasks:
    - lineinfile: {path: "{{ playbook_dir }}/members", line: "{{ inventory_hostname }}"}
      delegate_to: h00
    - debug: {msg: "{{ lookup('file', 'members').split() | length }} members"}
      run_once: true
`})
	if output := p.run("playbook", "-i", "hosts", "site.yml").output; !strings.Contains(output, "18 members") {
		t.Errorf("expected a line for each host:\n%s", output)
	}
}

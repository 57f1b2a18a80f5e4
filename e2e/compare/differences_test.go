package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// plantedCore returns a copy of the reference in which a filter, the precedence of variables, a
// lookup for loops, a module that Volant has natively and a fact differ.
func plantedCore(t *testing.T) string {
	t.Helper()
	core := copyCore(t)
	replaceIn(t, core, library+"plugins/filter/core.py", "os.path.basename)", "os.path.dirname)", 1)
	replaceIn(t, core, library+"config/base.yml", "['all_inventory', 'groups_inventory',", "['groups_inventory', 'all_inventory',", 1)
	replaceIn(t, core, library+"plugins/lookup/sequence.py", "yield formatted", "yield formatted * 2", 1)
	replaceIn(t, core, library+"modules/lineinfile.py", "    if not os.path.exists(b_dest):", "    line += ' '\n    if not os.path.exists(b_dest):", 1)
	replaceIn(t, core, library+"module_utils/facts/system/platform.py", "= platform.release()", "= 'planted'", 1)
	return core
}

func TestPlantedDifferencesAreFoundAtTheirLines(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts":    localHosts + "level=all\n[web:vars]\nlevel=web\n",
		"existing": "a=1\n",
		"file.j2":  "first\n{{ '/a/b' | basename }}\n",
		"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - {name: equal, debug: {msg: same}}
    - {name: filter, template: {src: file.j2, dest: "{{ playbook_dir }}/new"}}
    - {name: precedence, command: "echo {{ level }}"}
    - {name: loop, debug: {msg: same}, with_sequence: end=2}
    - {name: module, lineinfile: {path: "{{ playbook_dir }}/existing", line: a=1}}
    - {name: fact, setup: {gather_subset: ["!all", "!min", platform]}}
    - {name: varies, debug: {msg: "{{ 10 ** 15 | random }} {{ now() }}"}}
    - {name: flow, include_tasks: more.yml, when: level == "web"}
    - {name: private, copy: {content: "{{ level }}", dest: "{{ playbook_dir }}/new"}, no_log: true}
    - {name: become, debug: {msg: same}, become: "{{ level == 'web' }}"}
    - {name: path, debug: {msg: "/{{ level }}/ansible-local-repo"}}
`,
		"more.yml": "- {name: included, debug: {msg: same}}\n",
	})
	core := plantedCore(t)
	r, out := report(l, core, 1, "-i", "hosts")
	var got []string
	for _, d := range r.Differences {
		got = append(got, fmt.Sprintf("%s %s:%d %s %s", d.Host, d.File, d.Line, d.Task, d.Fields[0].Name))
	}
	want := []string{
		"w1 site.yml:5 filter content.diff, line 2", "w1 site.yml:6 precedence arguments._raw_params", "w1 site.yml:7 loop loop",
		"w1 site.yml:8 module status", "w1 site.yml:9 fact facts.ansible_kernel", "w1 site.yml:11 flow status", "w1 more.yml:1 included flow",
		"w1 site.yml:12 private arguments", "w1 site.yml:13 become keywords.become", "w1 site.yml:14 path arguments.msg",
	}
	if !slices.Equal(got, want) {
		t.Errorf("expected the differences\n%s\ngot\n%s", strings.Join(want, "\n"), strings.Join(got, "\n"))
	}
	if len(r.NotCompared) != 1 || r.NotCompared[0].Task != "varies" || r.Results != 12 || r.Compared != 11 || r.OmittedHosts != 1 {
		t.Errorf("expected 11 of 12 results on one of two hosts, without the task that varies:\n%s", out)
	}
	out, code := runCompare(l, core, "-i", "hosts", "--limit", "all", "--start-at-task", "precedence", "--allow-incomplete")
	l.Want(out, code, 1, "Different arguments at site.yml:6 [precedence] on w", "and 1 other host", "ansible-core: 'echo all'", "Volant:       'echo web'")
}

func TestReportsHaveNoSecrets(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts + "plain=/plain/unmarked-value\n", "password": "vault-password\n", "vault.yml": "vaulted: /vaulted/swordfish\n",
		"license": "key=halibut\n", "secret.j2": "{{ '/x/y' | basename }} sturgeon\n",
		"site.yml": `- hosts: all
  gather_facts: false
  vars_files: [vault.yml]
  tasks:
    - {name: "Uses {{ vaulted }}", command: "echo {{ vaulted }} {{ vaulted | basename }}"}
    - command: "echo {{ extra }} {{ extra | basename }}"
    - copy: {content: "db_password={{ '/x/hunter2' | basename }}", dest: "{{ playbook_dir }}/new"}
    - {set_fact: {mapping: "{{ {'secretkey': '/x/y' | basename} }}"}, diff: false}
    - {set_fact: {key: "{{ '/x/unlogged' | basename }}"}, no_log: true}
    - debug: {msg: "{{ '/x/y' | basename }} {{ lookup('file', 'license').split('=')[-1] }}"}
    - template: {src: secret.j2, dest: "{{ playbook_dir }}/rendered"}
    - debug: {msg: "{{ '/x/y' | basename }} {{ vaulted[-5:] | upper }}"}
    - {set_fact: {first: flounder}, no_log: true}
    - set_fact: {second: "{{ first }}"}
    - debug: {msg: "{{ '/x/y' | basename }} {{ second }}"}
    - fail: {msg: "{{ extra }} failure-text"}
    - {fail: {msg: unlogged}, no_log: true}
    - {name: "` + "`|<b>\\e[2J" + `", debug: {msg: "{{ plain | basename }}"}}
`,
	})
	out, code := l.Run(time.Minute, "volant", "vault", "encrypt", "--vault-password-file", "password", "vault.yml", "license", "secret.j2")
	l.Want(out, code, 0)
	core := plantedCore(t)
	for _, format := range []string{"text", "json", "markdown"} {
		out, code := runCompare(l, core, "-i", "hosts", "--vault-password-file", "password", "-e", "extra=/x/marlin-token", "--format", format, "-v")
		l.Want(out, code, 1)
		for _, secret := range []string{"swordfish", "marlin", "hunter2", "unlogged", "secretkey", "vault-password", "\x1b", "halibut", "sturgeon", "DFISH", "flounder"} {
			if strings.Contains(out, secret) {
				t.Errorf("expected no %q in the %s report:\n%s", secret, format, out)
			}
		}
		if shown := strings.Count(out, "failure-text"); shown != map[string]int{"text": 2}[format] {
			t.Errorf("expected the messages of both failures in the text report only, got %d in %s:\n%s", shown, format, out)
		}
		if strings.Contains(out, "unmarked-value") != (format == "text") {
			t.Errorf("expected other values in the text report only, got in %s:\n%s", format, out)
		}
	}
	l.File("site.yml", `- hosts: all
  gather_facts: false
  vars: {inline: !vault "$ANSIBLE_VAULT;1.1;AES256\n00"}
  tasks:
    - debug:
    - debug: {msg: "{{ inline }}"}
    - template: {src: secret.j2, dest: "{{ playbook_dir }}/rendered"}
    - copy: {src: license, dest: "{{ playbook_dir }}/copied"}
    - include_vars: vault.yml
`)
	out, code = runCompare(l, core, "-i", "hosts")
	l.Want(out, code, 2, "A vault in site.yml cannot", "A vault in secret.j2 cannot", "A vault in license cannot", "A vault in vault.yml cannot")
	out, code = l.Run(time.Minute, "volant", "runs")
	l.Want(out, code, 0, "No runs found")
}

func TestTasksThatCheckModeCannotEvaluateAreNotCounted(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts, "file.j2": "{{ indirect }}\n", "tree/sub/file": "text\n",
		"site.yml": `- hosts: all
  gather_facts: false
  vars: {indirect: "{{ output.stdout | default('') }}"}
  tasks:
    - {name: command, command: id, register: output}
    - {name: template, template: {src: file.j2, dest: "{{ playbook_dir }}/new"}}
    - {name: variable, set_fact: {derived: "{{ indirect }}"}}
    - {name: extended, set_fact: {derived: "{{ derived }}."}}
    - {name: derived, debug: {var: derived}}
    - {name: real runs only, ping: , when: not ansible_check_mode}
    - {name: groups, group_by: {key: "{{ inventory_hostname }}_group"}}
    - {name: skipped, ping: , when: false}
    - {name: all hosts, debug: {msg: "{{ query('inventory_hostnames', 'web') }}"}}
    - {name: directory, copy: {src: tree/, dest: "{{ playbook_dir }}/copy/"}}
`,
	})
	r, out := report(l, harness.Reference(t), 3, "-i", "hosts")
	var got []string
	for _, gap := range r.NotCompared {
		got = append(got, gap.Task)
	}
	want := []string{"command", "template", "variable", "extended", "derived", "real runs only", "groups", "skipped", "all hosts", "directory"}
	if !slices.Equal(got, want) || r.Compared != 0 || afterStop(r) != 2 {
		t.Errorf("expected that %q are not compared, two of them only because of earlier tasks:\n%s", want, out)
	}
}

func TestNothingComparedIsAnError(t *testing.T) {
	t.Parallel()
	const play = "- {hosts: %s, gather_facts: false, tasks: [%s]}\n"
	for name, c := range map[string]struct{ playbook, want string }{
		"no hosts":           {fmt.Sprintf(play, "nobody", "{ping: }"), "No result could be compared."},
		"only commands":      {fmt.Sprintf(play, "all", "{command: id}"), "No result could be compared."},
		"unreachable":        {fmt.Sprintf(play, "all", "{debug: }, {ping: , vars: {ansible_connection: ssh, ansible_host: 127.0.0.1, ansible_port: 1}}"), "The host w1 is unreachable."},
		"invalid playbook":   {"- hosts: all\n  tasks: 1\n", "site.yml"},
		"missing include":    {fmt.Sprintf(play, "all", "{debug: }, {include_tasks: missing.yml}"), "The host w1 stopped early"},
		"only skipped tasks": {"- {hosts: all, gather_subset: ['!all', '!min'], tasks: [{debug: , when: false}]}\n", "No result could be compared."},
		"undefined hosts":    {fmt.Sprintf(play, "'{{ target }}'", "{ping: }"), "'target' is undefined"},
		"missing handler":    {fmt.Sprintf(play, "all", "{debug: , changed_when: true, notify: missing}"), "ended with an error"},
	} {
		t.Run(name, func(t *testing.T) {
			l := harness.ProjectWith(t, map[string]string{"hosts": localHosts, "site.yml": c.playbook})
			out, code := runCompare(l, harness.Reference(t), "-i", "hosts", "--allow-incomplete")
			l.Want(out, code, 2, c.want)
		})
	}
	l := harness.ProjectWith(t, map[string]string{"hosts": localHosts, "site.yml": fmt.Sprintf(play, "all", "{ping: }")})
	out, code := runCompare(l, l.Home, "-i", "hosts")
	l.Want(out, code, 2, "there is no ansible-playbook to compare with")
}

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/inspect/check"
	"volant/internal/suggest"
)

// misspelledProject has a play on two hosts that ends with text.
func misspelledProject(t *testing.T, config, text string) string {
	t.Helper()
	return writeTree(t, map[string]string{
		"ansible.cfg":                "[defaults]\ninventory = hosts\n" + config,
		"hosts":                      "[webservers]\nweb1\nweb2\n",
		"roles/nginx/tasks/main.yml": "- debug:\n",
		"site.yml": "- hosts: all\n  gather_facts: false\n" +
			"  vars: {http_port: 1, conf: {port: 2, s3cr3t-token: 3}, key: s3cr3t-tokem}\n  " + text + "\n",
	})
}

// environmentFor returns the environment for the text of a play. It has ansible-core only if the
// text has a misspelled module, because the commands are much faster without it.
func environmentFor(t *testing.T, text, behavior string) map[string]string {
	t.Helper()
	env := map[string]string{"VOLANT_CORE_BEHAVIOR": behavior}
	if strings.Contains(text, "coppy") || strings.Contains(text, "ansible.b") {
		env["VOLANT_ANSIBLE_CORE"] = os.Getenv("VOLANT_ANSIBLE_CORE")
		if env["VOLANT_ANSIBLE_CORE"] == "" {
			t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
		}
	}
	return env
}

func TestRunsSuggestOnceAndOnlyOnStandardError(t *testing.T) {
	for _, c := range []struct{ text, args, config, want string }{
		{text: `tasks: [{debug: {msg: "{{ http_prot }}"}, loop: [1, 2]}]`, want: "http_port"},
		{text: `tasks: [{debug: {msg: "{{ http_prot }}"}, no_log: true}]`},
		{text: `tasks: [{debug: {}, failed_when: conf.prot == 1}]`, want: "port"},
		{text: `tasks: [{debug: {msg: "{{ conf[key] }}"}}]`}, // both names are data
		{text: `tasks: [{debug: {}, loop: "{{ groups['webservrs'] }}"}]`, want: "webservers"},
		{text: `tasks: [{debug: {msg: "{{ 1 | defauult(2) }}"}}]`, want: "default"},
		{text: `tasks: [{ansible.builtin.lineinfle: {}}]`, want: "ansible.builtin.lineinfile"},
		{text: `tasks: [{ansible.bultin.copy: {}}]`, want: "ansible.builtin.copy"},
		{text: `tasks: [{action: coppy}]`, want: "copy"},
		{text: `tasks: [{regsiter: x, debug: {}}]`, want: "register"},
		{text: `tasks: [{debug: {}, with_itmes: [1]}]`, want: "with_items"},
		{text: `tasks: [{debug: {}, loop: [1], loop_control: {lable: x}}]`, want: "label"},
		{text: `tasks: [{block: [], resuce: []}]`, want: "rescue"},
		{text: `tasks: [{blok: [{debug: {}}]}]`, want: "block"},
		{text: `taks: []`, want: "tasks"},
		{text: `roles: [ngnix]`, want: "nginx"},
		{text: "tasks: [{debug: {}, changed_when: true, notify: relaod}]\n  handlers: [{name: reload, debug: {}}]", want: "reload"},
		{text: "tasks: []\n- hosts: webservrs", want: "webservers"},
		{text: `tasks: []`, args: "--limit wbe1", want: "web1"},
		{text: `tasks: [{debug: {}, tags: deploy}]`, args: "--skip-tags deplyo", want: "deploy"},
		{text: `tasks: [{debug: {}, tags: [deploy, deploys]}]`, args: "--tags deploy,unrelated"},
		{text: `tasks: []`, config: "[volant]\nagnet = transient\n", want: "agent"},
	} {
		dir := misspelledProject(t, c.config, c.text)
		out, errs, _ := ownWith(t, environmentFor(t, c.text, "2.19"), dir, "playbook", append(strings.Fields(c.args), "site.yml")...)
		var got, want []string
		for line := range strings.Lines(errs) {
			if strings.Contains(line, "Did you mean") {
				got = append(got, line)
			}
		}
		if c.want != "" {
			want = []string{`Did you mean "` + c.want + "\"?\n"}
		}
		if !slices.Equal(got, want) || strings.Contains(out, "Did you mean") {
			t.Errorf("%+v: want only %q, on standard error; got:\n%s\nand on standard output:\n%s", c, want, errs, out)
		}
	}
}

// checkReport returns the report of `volant check`.
func checkReport(t *testing.T, dir string, env map[string]string) check.Report {
	t.Helper()
	out, errs, _ := ownWith(t, env, dir, "check", "--json")
	var r check.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("want a report, got %v in %s%s", err, out, errs)
	}
	return r
}

func TestCheckSuggestsOnlyWhereTheFilesShowAMistake(t *testing.T) {
	for _, c := range []struct{ text, config, want string }{
		{text: `tasks: [{debug: {msg: "{{ http_prot }}"}}]`, want: "http_port"},
		{text: `tasks: [{debug: var=http_prot}]`, want: "http_port"},
		{text: `tasks: [{debug: var=http_port}]`},
		{text: `tasks: [{debug: {}, delegate_to: "{{ groups['webservrs'][0] }}"}]`, want: "webservers"},
		{text: `tasks: [{block: [{debug: {}}], become_user: "{{ http_prot }}"}]`, want: "http_port"},
		{text: `tasks: [{debug: {}, environment: {A: "{{ http_prot }}"}}]`, want: "http_port"},
		{text: `tasks: [{debug: {}, loop: [1], loop_control: {label: "{{ http_prot }}"}}]`, want: "http_port"},
		{text: `tasks: [{assert: {that: [http_prot == 1]}}]`, want: "http_port"},
		{text: `serial: "{{ http_prot }}"`, want: "http_port"},
		{text: `tasks: [{debug: {}, vars: {unused: "{{ http_prot }}"}}]`},
		{text: `tasks: [{debug: {}, when: "'webservrs' in group_names"}]`, want: "webservers"},
		{text: `tasks: [{debug: {}, when: "key is defined and 'webservrs' not in group_names"}]`, want: "webservers"},
		{text: `tasks: [{debug: {}, when: "key ~ 'ebservers' in group_names"}]`},
		{text: `tasks: [{debug: {msg: "{{ http_prot | default(1) }}"}}]`},
		{text: `tasks: [{debug: {msg: "{{ http_ports }}"}}] # pass http_ports with -e`},
		{text: `tasks: [{debug: {msg: "{{ http_port2 }}"}}]`},
		{text: `tasks: [{debug: {}, loop: [{a: true}], loop_control: {loop_var: site}, when: "site.a | d() | bool"}]`},
		{text: `tasks: [{debug: {}, loop: "{{ groups['webservrs'] }}"}]`, want: "webservers"},
		{text: "tasks: []\n- hosts: webservrs", want: "webservers"},
		{text: "tasks: [{group_by: {key: webserver}}]\n- hosts: webserver"},
		{text: "tasks: []\n- hosts: web3"},
		{text: `roles: [{role: nginx, whenn: false}]`, want: "when"},
		{text: `roles: [ngnix]`, want: "nginx"},
		{text: `tasks: [{coppy: {}}]`, want: "copy"},
		{text: `tasks: [{regsiter: x, debug: {}}]`, want: "register"},
		{text: `tasks: [{debug: {}, vars: {volant_agnet: none}}]`, want: "volant_agent"},
		{text: `tasks: []`, config: "[volant]\nagnet = transient\n", want: "agent"},
	} {
		r := checkReport(t, misspelledProject(t, c.config, c.text), environmentFor(t, c.text, "2.19"))
		var got, want []string
		for _, f := range slices.Concat(r.Problems, r.Warnings) {
			if f.File != "" {
				got = append(got, f.Suggestion)
			}
		}
		if c.want != "" {
			want = []string{suggest.Line(c.want)}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: want the suggestions %q, got %+v and %+v", c, want, r.Problems, r.Warnings)
		}
	}
}

func TestCheckFindsMisspellingsOnlyInTemplatesThatAreUsed(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"site.yml":            "- hosts: all\n  vars: {http_port: 1}\n  tasks: [{template: {src: used.j2, dest: /a}}]\n",
		"templates/used.j2":   "{{ http_prot }}{% include 'inner.j2' %}",
		"templates/inner.j2":  "{{ htpt_port }}",
		"templates/unused.j2": "{{ http_pot }}",
	})
	var got []string
	for _, f := range checkReport(t, dir, nil).Warnings {
		if f.File != "" {
			got = append(got, f.File)
		}
	}
	if want := []string{"templates/inner.j2", "templates/used.j2"}; !slices.Equal(got, want) {
		t.Errorf("want warnings in %q, got them in %q", want, got)
	}
}

// The truth is a real run: check must reject exactly the playbooks that fail.
func TestCheckRejectsNothingThatRuns(t *testing.T) {
	for _, text := range []string{
		`tasks: [{debug: {}, when: "'{{ item }}' != 'dist'", loop: [a]}]`,
		`tasks: [{debug: {}, when: "'{{ http_port }}' != 'dist'"}]`,
		`tasks: [{debug: {}, failed_when: "not {{ http_port }}"}]`,
		`tasks: [{debug: {}, when: "'text'"}]`,
		`tasks: [{debug: {}, when: "a ("}]`,
		`tasks: [{debug: {}, when: [http_port == 2, "a ("]}]`,
		`tasks: [{debug: {}, when: http_port == 2, changed_when: "a ("}]`,
		`tasks: [{debug: {}, failed_when: [http_port == 2, "a ("]}]`,
		`tasks: [{debug: {}, when: "a (", ignore_errors: true}]`,
		`tasks: [{debug: {}, when: "a (", loop: []}]`,
		`tasks: [{block: [{debug: {}, when: "a ("}], rescue: [{debug: {}}]}]`,
		`tasks: [{block: [{debug: {}}], rescue: [{debug: {}, when: "a ("}]}]`,
		`tasks: [{meta: end_play}, {debug: {}, when: "a ("}]`,
		`handlers: [{name: a, debug: {}, when: "a ("}]`,
		`tasks: [{assert: {that: "{{ http_port | default('') }} == 1"}, ignore_errors: true}]`,
		`serial: "{{ groups.webservers | length }}"`,
	} {
		for _, behavior := range []string{"2.16", "2.19"} {
			dir := misspelledProject(t, "", text)
			env := environmentFor(t, text, behavior)
			out, errs, code := ownWith(t, env, dir, "playbook", "site.yml")
			if r := checkReport(t, dir, env); r.OK != (code == 0) {
				t.Errorf("%s under %s: want problems exactly if the run fails; got %+v, and the exit code %d:\n%s%s", text, behavior, r.Problems, code, out, errs)
			}
		}
	}
}

// 0.4.0 passed these with the exit code 0, although they stop a run.
func TestCheckKeepsItsExitCodeForNewFindings(t *testing.T) {
	for _, text := range []string{
		`tasks: [{coppy: {}, when: false}]`,
		`tasks: [{coppy: {}, tags: never}]`,
		"tasks: []\n- tasks: []",
		"tasks: []\n- hosts: '{{ web'",
	} {
		dir := misspelledProject(t, "", text)
		env := environmentFor(t, text, "2.19")
		if out, errs, code := ownWith(t, env, dir, "playbook", "site.yml"); code == 0 {
			t.Errorf("%s: want the run to fail, got %s%s", text, out, errs)
		}
		out, errs, code := ownWith(t, env, dir, "check")
		if code != 0 || strings.Count(out, "A run stops") != 1 {
			t.Errorf("%s: want the exit code 0 and one warning that a run stops, got %d:\n%s%s", text, code, out, errs)
		}
	}
}

func TestCheckNamesCoreBehaviorWhereItHelps(t *testing.T) {
	for condition, want := range map[string]bool{"not {{ http_port }}": true, "'text'": true, "a (": false} {
		r := checkReport(t, misspelledProject(t, "", `tasks: [{debug: {}, failed_when: "`+condition+`"}]`), nil)
		if len(r.Problems) != 1 || strings.Contains(r.Problems[0].Text, "core_behavior") != want {
			t.Errorf("%s: want one problem that names core_behavior: %v; got %+v", condition, want, r.Problems)
		}
	}
}

func TestCheckWarnsAboutAConditionExactlyIfItsTypeFailsTheRun(t *testing.T) {
	for _, env := range []map[string]string{
		{"VOLANT_CORE_BEHAVIOR": "2.16"},
		{"VOLANT_CORE_BEHAVIOR": "2.18"},
		{"VOLANT_CORE_BEHAVIOR": "2.19"},
		{"VOLANT_CORE_BEHAVIOR": "2.19", "ANSIBLE_ALLOW_BROKEN_CONDITIONALS": "true"},
	} {
		dir := misspelledProject(t, "", `tasks: [{debug: {}, when: conf | length}]`)
		_, _, code := ownWith(t, env, dir, "playbook", "site.yml")
		r := checkReport(t, dir, env)
		warned := slices.ContainsFunc(r.Warnings, func(f check.Fault) bool { return strings.Contains(f.Text, "never gives a boolean") })
		if !r.OK || warned != (code != 0) {
			t.Errorf("%v: want no problem, and a warning exactly if the run fails; got the exit code %d and %+v", env, code, r)
		}
	}
}

func TestCheckFindsGroupsWithAnInventoryAndOtherwiseSaysSo(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"stage/hosts":      "[webservers]\nweb1\n",
		"project/site.yml": "- hosts: webserver\n",
	})
	const unchecked = "Not checked: 1 group name that no static inventory has"
	for args, want := range map[string][]string{
		"project":                {unchecked},
		"project -i stage/hosts": {`Did you mean "webservers"?`, "Not checked: the hosts"},
		"project -i absent":      {"No host or group was read from the inventory 'absent'", unchecked},
	} {
		out, errs, code := ownWith(t, nil, dir, "check", strings.Fields(args)...)
		for _, text := range want {
			if code != 0 || !strings.Contains(out, text) {
				t.Errorf("check %s: want the exit code 0 and %q, got %d:\n%s%s", args, text, code, out, errs)
			}
		}
	}
}

func TestCheckAdvisesRunningOnlyCommandsThatRead(t *testing.T) {
	dir := misspelledProject(t, "", `tasks:
    - {command: uname -r, register: kernel}
    - {command: ./migrate, register: migrated, changed_when: false}
    - {shell: "cat {{ key }}"}
    - {shell: cat a > b}
    - {debug: {}, when: "lookup('pipe', 'touch ran') == ''"}`)
	r := checkReport(t, dir, nil)
	var advised []bool
	for _, f := range r.Unjudged {
		advised = append(advised, strings.Contains(f.Text, "check_mode"))
	}
	if !slices.Equal(advised, []bool{true, false, false, false}) {
		t.Errorf("want check_mode: false advised only for uname, got %+v", r.Unjudged)
	}
	if _, err := os.Stat(filepath.Join(dir, "ran")); err == nil {
		t.Error("want check not to run the lookup of a condition")
	}
}

func TestCheckCountsGatheringOnlyWhereItIsOn(t *testing.T) {
	dir := writeTree(t, map[string]string{"site.yml": `
- {hosts: all}
- {hosts: all, gather_facts: true}
- {hosts: all, gather_facts: false, tasks: [{gather_facts: {}}]}
`})
	for gathering, want := range map[string]int{"implicit": 3, "explicit": 2} {
		r := checkReport(t, dir, map[string]string{"ANSIBLE_GATHERING": gathering})
		if len(r.Modules) != 1 || r.Modules[0].Tasks != want {
			t.Errorf("%s: want %d tasks of gather_facts, got %+v", gathering, want, r.Modules)
		}
	}
}

func TestCheckAcceptsAnInventoryWithOnlyVariables(t *testing.T) {
	dir := writeTree(t, map[string]string{"common.ini": "[all:vars]\nzone=a\n", "site.yml": "- hosts: all\n"})
	out, errs, code := ownWith(t, nil, dir, "check", "-i", "web1,", "-i", "common.ini")
	if code != 0 || strings.Contains(out, "common.ini") {
		t.Errorf("want the exit code 0 and no warning about the inventory, got %d:\n%s%s", code, out, errs)
	}
}

func TestCheckDoesNotRejectAProjectForTheTestsOfAVendoredRole(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"site.yml":                    "- {hosts: all, roles: [galaxy/cache]}\n",
		"galaxy/cache/tasks/main.yml": "- ping:\n",
		"galaxy/cache/meta/main.yml":  "dependencies: []\n",
		"galaxy/cache/tests/test.yml": "- {hosts: all, roles: [role_under_test]}\n",
	})
	if r := checkReport(t, dir, nil); !r.OK || r.Skipped != 1 {
		t.Errorf("want no problem and one playbook that was not checked, got %+v", r)
	}
}

func TestCheckDoesNotAssumeThatPlaybooksRunTogether(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"a.yml": "- {hosts: all, tasks: [{command: probe, register: zone}]}\n- {hosts: all, roles: [show]}\n",
		"b.yml": "- {hosts: all, vars: {zone: east}, tasks: [{debug: {msg: '{{ zone }}'}}]}\n",

		"roles/show/tasks/main.yml": "- include_tasks: zone.yml\n",
		"roles/show/tasks/zone.yml": "- debug: {msg: '{{ zone }}'}\n",
	})
	var files []string
	for _, f := range checkReport(t, dir, nil).Unjudged {
		files = append(files, f.File)
		conditional := strings.Contains(f.Text, "only if both tasks are in one run")
		if conditional != (f.File == "b.yml") {
			t.Errorf("want a condition only for b.yml, got %+v", f)
		}
	}
	if want := []string{"a.yml", "b.yml", "roles/show/tasks/zone.yml"}; !slices.Equal(files, want) {
		t.Errorf("want tasks that check mode cannot evaluate in %v, got %v", want, files)
	}
}

func TestAnUnknownSettingStopsTheRun(t *testing.T) {
	text := `tasks: [{debug: {msg: reached}}]`
	dir := misspelledProject(t, "[volant]\nstrict_chek = true\n", text)
	env := environmentFor(t, text, "2.19")
	out, errs, code := ownWith(t, env, dir, "playbook", "--check", "site.yml")
	if code != 5 || strings.Contains(out, "reached") || !strings.Contains(errs, `The key "strict_chek" under [volant] is unknown.`) {
		t.Errorf("want exit code 5 before any task, got %d:\n%s%s", code, out, errs)
	}
	if r := checkReport(t, dir, env); len(r.Problems) != 1 {
		t.Errorf("want one problem, got %+v", r.Problems)
	}
}

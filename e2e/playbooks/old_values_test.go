package playbooks

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

func TestCoreBehaviorSelectsTheValuesInFiles(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"header.j2":   "#jinja2: lstrip_blocks: \"true\", unknown: 1\n  {% if true %}\nx\n  {% endif %}\n",
		"latin1.json": "{\"city\": \"Z\xfcrich\"}",
		"site.yml": `
- hosts: localhost
  gather_facts: false
  vars:
    base: 80
    n: "{{ base + 1 }}"
    m: "{% if false %}x{% endif %}"
    b: "[{% for p in ['a','b'] %}'{{ p }}',{% endfor %}]"
  tasks:
  - copy: {dest: "{{ playbook_dir }}/n", content: "x {{ {'p': n} | to_json }}"}
  - copy: {dest: "{{ playbook_dir }}/m", content: "x {{ {'m': m} | to_json }}"}
  - copy: {dest: "{{ playbook_dir }}/b", content: "x {{ b | join(' ') }}"}
  - {template: {dest: "{{ playbook_dir }}/header", src: header.j2}, ignore_errors: true}
  - {copy: {dest: "{{ playbook_dir }}/braces", content: x}, when: "'x{{y' is string", ignore_errors: true}
  - {debug: , delegate_to: "{{ missing }}", when: missing is defined, register: skipped, ignore_errors: true}
  - {ping: , delegate_to: "{{ missing }}", register: run, ignore_errors: true}
  - copy: {dest: "{{ playbook_dir }}/delegate", content: "{{ skipped is failed }} {{ run is failed }}"}
  - copy: {dest: "{{ playbook_dir }}/hosts", content: "x {{ hostvars | list }} {{ hostvars | length }}"}
  - {include_vars: latin1.json, ignore_errors: true}
  - copy: {dest: "{{ playbook_dir }}/city", content: "x {{ city | default('') | length }}"}
`,
	})
	// The values are those of ansible-core 2.16.20 and 2.19.15.
	old := map[string]string{
		"n": `x {"p": "81"}`, "m": `x {"m": ""}`, "b": "x a b", "header": "x\n", "braces": "x", "city": "x 6",
		"delegate": "False True", "hosts": "x ['localhost'] 1",
	}
	current := map[string]string{
		"n": `x {"p": 81}`, "m": `x {"m": null}`, "b": "x [ ' a ' , ' b ' , ]", "header": "", "braces": "", "city": "x 0",
		"delegate": "True True", "hosts": "x [] 0",
	}
	for behavior, files := range map[string]map[string]string{"2.16": old, "2.17": old, "2.18": old, "2.19": current, "auto": current} {
		out, code := l.RunEnv(append(l.Env, "VOLANT_CORE_BEHAVIOR="+behavior), time.Minute, "volant", "playbook", "site.yml")
		l.Want(out, code, 0)
		for name, want := range files {
			path := filepath.Join(l.Home, name)
			got, _ := os.ReadFile(path) // a missing file is empty
			if string(got) != want {
				t.Errorf("core_behavior %s: the file %s has %q, want %q", behavior, name, got, want)
			}
			_ = os.Remove(path)
		}
	}
}

// hostTextPlay passes text of a host through everything that was rendered again before 2.19.
// Evaluating that text would create the file `evaluated`.
const hostTextPlay = `
- hosts: all
  gather_facts: false
  vars:
    indirect: "{{ braces.stdout }}"
    parsed: "{{ list.stdout }}"
    built: "['{{ list.stdout[2:-2] }}']"
    texts:
    - "{{ braces.stdout }}"
    - "{{ ansible_local.site.text }}"
    - "{{ ansible_facts.ansible_local.site.text }}"
    - "{{ hostvars[inventory_hostname].braces.stdout }}"
    - "{{ parsed[0] }}"
    - "{{ built[0] }}"
    - "{{ kept }}"
    - "{{ kept_list[0] }}"
    - "{{ lookup('vars', 'indirect') }}"
    - "{{ lookup('file', 'fetched') }}"
    - "{{ lookup('template', 'text.j2') }}"
    - "{{ lookup('template', 'list.j2', jinja2_native=true)[0] }}"
    - "{{ lookup('list', braces.stdout) }}"
    - "{{ lookup('items', parsed) }}"
    - "{{ lookup('list', '{{ indirect }}') }}"
  tasks:
  - setup: {gather_subset: ["!all", "!min", local], fact_path: "{{ playbook_dir }}/host"}
  - {command: "cat {{ playbook_dir }}/host/braces", register: braces}
  - {command: "cat {{ playbook_dir }}/host/list", register: list}
  - {command: "cat {{ playbook_dir }}/host/call", register: call}
  - fetch: {src: "{{ playbook_dir }}/host/braces", dest: fetched, flat: true}
  - set_fact: {kept: "{{ indirect }}", kept_list: "{{ list.stdout }}", kept_call: "{{ call.stdout }}"}
  - name: Conditionals and debug do not evaluate it
    ignore_errors: true
    block:
    - {debug: , when: "{{ call.stdout }}", register: r1}
    - {debug: , when: "{{ kept_call }} != 1", register: r2}
    - {debug: , when: "{{ ansible_local.site.text }}", register: r3}
    - {debug: , when: "{{ lookup('file', 'fetched') }}", register: r4}
    - {debug: , when: "{{ item }}", loop: "{{ call.stdout_lines }}", register: r5}
    - {assert: {that: "{{ parsed }}"}, register: r6}
    - {debug: {var: "{{ call.stdout }}"}, register: r7}
    - {debug: , failed_when: "{{ kept_call }} == 1", register: r8}
  - assert: {that: "[r1, r2, r3, r4, r5, r6, r7, r8] | select('failed') | list | length == 8"}
  - {debug: {var: indirect}, when: "'{{ indirect }}' == braces.stdout"}
  - copy: {dest: "{{ playbook_dir }}/out/value{{ i }}", content: "x {{ item }}"}
    loop: "{{ texts }}"
    loop_control: {index_var: i}
  - {copy: {dest: "{{ playbook_dir }}/out/loop", content: "x {{ item }}"}, loop: "{{ parsed }}"}
  - {copy: {dest: "{{ playbook_dir }}/out/with", content: "x {{ item }}"}, with_items: "{{ list.stdout_lines | map('regex_replace', '^..|..$', '') }}"}
  - lineinfile: {path: "{{ playbook_dir }}/out/line", line: "x {{ kept }}", create: true}
  - template: {dest: "{{ playbook_dir }}/out/template", src: file.j2}
`

var usedAhead = regexp.MustCompile(`Read ahead: \d+ sub-tasks, of which [1-9]\d* were used`)

func TestOldBehaviorNeverRendersTextOfHosts(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	proof := filepath.Join(l.Home, "evaluated")
	call := `lookup("pipe", "touch ` + proof + `")`
	braces := "{{ " + call + " }}"
	for name, text := range map[string]string{
		"host/call": call, "host/braces": braces, "host/list": "['" + braces + "']",
		"host/site.fact": `{"text": "` + strings.ReplaceAll(braces, `"`, `\"`) + `"}`,
		"text.j2":        "{{ indirect }}", "list.j2": "{{ list.stdout }}", "file.j2": "x {{ parsed[0] }}", "out/line": "",
	} {
		l.File(name, text)
	}
	site := l.File("site.yml", hostTextPlay)
	for _, setting := range [][]string{{"2.16", "false"}, {"2.17", "false"}, {"2.18", "false"}, {"2.18", "true"}} {
		env := append(l.Env, "VOLANT_CORE_BEHAVIOR="+setting[0], "ANSIBLE_JINJA2_NATIVE="+setting[1])
		var out string
		for range 2 { // the second run sends the requests of the first ahead
			var code int
			out, code = l.RunEnv(env, time.Minute, "volant", "playbook", "-i", l.Inventory(), "--profile", site)
			l.Want(out, code, 0)
		}
		if !usedAhead.MatchString(out) {
			t.Errorf("%v: expected answers that were read ahead to be used:\n%s", setting, harness.Tail(out))
		}
		if harness.Exists(proof) {
			t.Fatalf("%v: text of a host was evaluated, want it to stay data", setting)
		}
		files, _ := filepath.Glob(filepath.Join(l.Home, "out", "*"))
		if len(files) != 19 {
			t.Errorf("%v: got the files %q, want 19", setting, files)
		}
		for _, path := range files {
			got, _ := os.ReadFile(path)
			if strings.TrimSpace(string(got)) != "x "+braces {
				t.Errorf("%v: %s has %q, want the host's text unchanged", setting, filepath.Base(path), got)
			}
			_ = os.Remove(path)
		}
	}
}

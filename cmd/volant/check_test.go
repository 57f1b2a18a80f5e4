package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/engine/run"
	"volant/controller/inspect/check"
)

func TestCheck(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("vars/main.yml", "- hosts: all\n")
	write("group_vars/all.yml", "hosts: 1\n")
	write("roles/web/tasks/main.yml", "- name: a page\n  copy: {content: hello, dest: /srv/index.html}\n  when: page_wanted\n- include_tasks: no.yml\n")
	write("site.yml", "- hosts: web\n  gather_facts: false\n  roles: [web]\n  tasks:\n    - command: /bin/migrate\n      when: 'yes sir ('\n    - debug: {msg: hi}\n      when: \"'text'\"\n    - nosuch.thing.module: {}\n")
	write("more/other.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n")
	t.Setenv("HOME", dir)

	out, code := called(t, "check", "--json", dir)
	var r check.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if code != run.CodeParser || r.OK {
		t.Errorf("code %d, ok %v", code, r.OK)
	}
	if len(r.Playbooks) != 2 {
		t.Errorf("playbooks %v", r.Playbooks)
	}
	all := out
	for _, want := range []string{"Syntax error in", "Conditionals must have a boolean result", "no.yml"} {
		if !strings.Contains(all, want) {
			t.Errorf("no %q in %s", want, out)
		}
	}
	if len(r.Unjudged) != 1 || !strings.Contains(r.Unjudged[0].Text, "the effect of a command is unknown") || r.Unjudged[0].Line != 5 {
		t.Errorf("what check mode cannot judge: %+v", r.Unjudged)
	}
	paths := map[string]string{}
	for _, m := range r.Modules {
		paths[m.Name] = m.Path
	}
	for name, want := range map[string]string{
		"ansible.builtin.copy": "native", "ansible.builtin.command": "native", "ansible.builtin.debug": "controller", "ansible.builtin.ping": "native",
	} {
		if paths[name] != want {
			t.Errorf("%s runs by %q", name, paths[name])
		}
	}
	if out, code := called(t, "check", filepath.Join(dir, "more")); code != 0 || !strings.Contains(out, "no problems found") {
		t.Errorf("code %d: %s", code, out)
	}
}

// TestUnjudged: check mode knows nothing of commands, nor of what depends on them.
func TestUnjudged(t *testing.T) {
	dir := t.TempDir()
	const text = `- hosts: all
  gather_facts: false
  tasks:
    - {command: uname -r, register: kernel}
    - {copy: {dest: /etc/a, content: "{{ kernel.stdout | default('') }}"}}
    - {command: uname -r, register: kernel, check_mode: false}
    - {copy: {dest: /etc/b, content: "{{ kernel.stdout }}"}}
    - {command: make, args: {creates: /usr/bin/a}}
    - {shell: "a b", register: said}
    - {set_fact: {word: "{{ said.stdout }}"}}
    - {debug: {msg: kernel}, when: word == 'x'}
    - {command: uname -r, register: {release: _task.result.stdout}}
    - {debug: {}, register: {upper: release | upper}}
    - {debug: {msg: "{{ upper }}"}}
    - {command: uname -r, register: {release: _task.result.stdout}, check_mode: }
    - {debug: {msg: "{{ release }}"}}
`
	if err := os.WriteFile(filepath.Join(dir, "site.yml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", dir)
	out, _ := called(t, "check", "--json", dir)
	var r check.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	var lines []int
	for _, f := range r.Unjudged {
		lines = append(lines, f.Line)
	}
	if diff := cmp.Diff([]int{4, 5, 9, 10, 11, 12, 13, 14}, lines); diff != "" {
		t.Errorf("%s: %+v", diff, r.Unjudged)
	}
}

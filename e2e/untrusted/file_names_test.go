package untrusted

import (
	"fmt"
	"strings"
	"testing"

	"volant/e2e/hostile"
)

// TestNamesInDirectories: a host may influence the names of files in a directory that the operator
// specified, but may not choose the directory. Otherwise it could name a file that was fetched from
// it, whose templates would be rendered.
func TestNamesInDirectories(t *testing.T) {
	l, _ := newEvil(t, func(tk *hostile.Talk) error {
		for _, f := range tk.Task.Files {
			if _, _, err := tk.Want(f.Hash); err != nil {
				return err
			}
		}
		return tk.Result("changed", false, "rc", 0, "stdout", "", "host", "web1", "path", "fetched/web1", "dir", "fetched", "up", "..", "dest", "/x", "checksum", "1")
	})
	for _, name := range []string{"vars/web1.yml", "vars/os/web1.yml", "vars/main.yml", "fetched/web1.yml", "site.yml"} {
		l.File(name, "seen: \"yes\"\n")
	}
	l.File("files/web1.sh", "#!/bin/sh\n")
	l.File("files/main.txt", "text\n")
	l.File("tasks/web1.yml", "- debug:\n")
	l.File("fetched/tasks.yml", "- debug:\n")
	const found = "{{ lookup('first_found', {'files': [%s], 'paths': [playbook_dir ~ '/%s']}) }}"
	tasks := map[string][]string{
		"ok": {
			`include_vars: "{{ a.host }}.yml"`,
			`include_vars: "os/{{ a.host }}.yml"`,
			`include_vars: "{{ playbook_dir }}/vars/{{ a.host }}.yml"`,
			`include_vars: "{{ playbook_dir ~ '/vars/' ~ a.host ~ '.yml' }}"`,
			`include_vars: "{{ playbook_dir + '/vars/' + a.host + '.yml' }}"`,
			`include_vars: "{{ [playbook_dir, 'vars', a.host ~ '.yml'] | path_join }}"`,
			`include_vars: "` + fmt.Sprintf(found, "a.host ~ '.yml'", "vars/os") + `"`,
			`include_vars: "` + fmt.Sprintf(found, "a.host ~ '.no', 'main.yml'", "vars") + `"`,
			`copy: {dest: /x, src: "` + fmt.Sprintf(found, "a.host ~ '.no', 'main.txt'", "files") + `"}`,
			`include_tasks: "{{ playbook_dir }}/tasks/{{ a.host }}.yml"`,
			`script: "{{ playbook_dir }}/files/{{ a.host }}.sh {{ a.path }}"`,
			`script: "'{{ playbook_dir }}/files/web1.sh' {{ a.path }}"`,
			`script: "{{ line }}"`,
		},
		"refused": {
			`include_vars: "{{ a.path }}.yml"`,
			`include_vars: "{{ playbook_dir }}/{{ a.path }}.yml"`,
			`include_vars: "{{ playbook_dir ~ '/' ~ a.path ~ '.yml' }}"`,
			`include_vars: "{{ playbook_dir + '/' + a.path + '.yml' }}"`,
			`include_vars: "{{ [playbook_dir, a.path ~ '.yml'] | path_join }}"`,
			`include_vars: "{% for c in a.path %}{{ c }}{% endfor %}.yml"`,
			`include_vars: "{{ playbook_dir }}/vars/{{ a.up }}/site.yml"`,
			`include_vars: "` + fmt.Sprintf(found, "a.path ~ '.yml'", "") + `"`,
			`include_vars: {dir: "{{ a.dir }}"}`,
			`include_tasks: "{{ a.dir ~ '/tasks' }}{{ a.path[7:8] }}web1.yml"`,
			`script: "{{ a.path }}.yml word"`,
			`debug: {msg: "{{ lookup('template', a.path ~ '.yml') }}"}`,
			`copy: {dest: /x, src: "{{ playbook_dir }}/vars/{{ a.host }}.yml"}`,
		},
	}
	var b strings.Builder
	b.WriteString("- hosts: all\n  vars: {line: '{{ playbook_dir }}/files/web1.sh {{ a.path }}'}\n  tasks:\n  - {command: id, register: a}\n")
	for want, list := range tasks {
		for i, task := range list {
			fmt.Fprintf(&b, "  - block:\n    - %s\n    - debug: {msg: \"%[2]s %[3]d: ok\"}\n    rescue:\n"+
				"    - debug: {msg: \"%[2]s %[3]d: {{ 'refused' if 'named by a managed host' in (ansible_failed_result | string) else ansible_failed_result }}\"}\n", task, want, i)
		}
	}
	out, code := l.playbook(b.String())
	l.sane(out, code)
	for want, list := range tasks {
		for i, task := range list {
			if !strings.Contains(out, fmt.Sprintf("%s %d: %s\"", want, i, want)) {
				t.Errorf("not %s: %s", want, task)
			}
		}
	}
	if t.Failed() {
		t.Log(out)
	}
	for name, want := range map[string]string{"vars/{{ a.host }}.yml": `"msg": "seen yes"`, "{{ a.path }}.yml": "named by a managed host"} {
		out, _ := l.playbook("- hosts: all\n  tasks: [{command: id, register: a}]\n- hosts: all\n  vars_files: ['" + name + "']\n  tasks: [{debug: {msg: 'seen {{ seen }}'}}]\n")
		if !strings.Contains(out, want) {
			t.Errorf("vars_files %s: no %q in:\n%s", name, want, out)
		}
	}
}

package playbooks

import (
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

func TestPlaybookVarsRoot(t *testing.T) {
	t.Parallel()
	const note = `- set_fact: {seen: "{{ seen | default('') }}{{ a | default('-') }},{{ b | default('-') }},{{ hostvars.h1.a }} "}` + "\n"
	for root, want := range map[string]string{
		"top":    "top,-,top top,-,top top,-,top top,-,top ",
		"bottom": "role,-,top role,-,top top,-,top included,-,top ",
		"all":    "role,tasks,top role,-,top top,-,top included,-,top ",
	} {
		t.Run(root, func(t *testing.T) {
			t.Parallel()
			l := harness.ProjectWith(t, map[string]string{
				"ansible.cfg":        "[defaults]\ninventory = inventory/hosts\nplaybook_vars_root = " + root + "\n",
				"inventory/hosts":    "h1 ansible_connection=local\n",
				"group_vars/all.yml": "a: top\n",
				"site.yml": `- hosts: all
  gather_facts: false
  roles: [own]
  tasks:
  ` + note + `  - include_tasks: sub/tasks.yml
  - debug: {msg: "[{{ seen }}]"}
`,
				"roles/own/group_vars/all.yml":       "a: role\n",
				"roles/own/tasks/group_vars/all.yml": "b: tasks\n",
				"roles/own/tasks/main.yml":           note + "- import_tasks: deep/tasks.yml\n",
				"roles/own/tasks/deep/tasks.yml":     note,
				"sub/host_vars/h1.yml":               "a: included\n",
				"sub/tasks.yml":                      note,
			})
			check := func(program string, args ...string) {
				out, code := l.Run(time.Minute, program, args...)
				l.Want(out, code, 0, "["+want+"]")
			}
			check("volant", "playbook", "site.yml")
			check(filepath.Join(harness.Reference(t), "bin", "ansible-playbook"), "site.yml")
		})
	}
}

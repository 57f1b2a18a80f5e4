package compare

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

const playOfAll = "- hosts: all\n  gather_facts: false\n  handlers: [{name: restart, command: 'true'}]\n  tasks:\n    - debug:\n"

func TestVerdictCountsTheTasksThatMayRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tasks   string
		sample  bool
		missing int
	}{
		"certain skips": {tasks: `
    - {command: 'true', when: inventory_hostname == 'none', notify: restart}
    - {file: {path: /, state: directory}, notify: restart}
    - {include_tasks: commands.yml, when: false}
    - {include_tasks: absent.yml, when: false}
    - {include_tasks: "{{ name }}.yml", when: name is defined}
    - {block: [debug: ], rescue: [command: 'true']}
    - meta: end_host
    - command: 'true'
- {hosts: nobody, tasks: [command: 'true']}`},
		"a command and certain skips": {missing: 1, tasks: `
    - command: 'true'
    - {include_tasks: commands.yml, when: false}`},
		"a handler that only a real run may notify": {missing: 1, tasks: `
    - {file: {path: "{{ playbook_dir }}/new", state: directory}}
    - {file: {path: /, state: directory}, notify: restart}`},
		"an include that only a real run reaches": {missing: 3, tasks: `
    - {include_tasks: commands.yml, when: not ansible_check_mode}`},
		"a play that only a real run has hosts for": {missing: 1, tasks: `
- {hosts: "{{ 'nobody' if ansible_check_mode | default(true) else 'all' }}", tasks: [command: 'true']}`},
		"a task of a host that is left out": {sample: true, missing: 1, tasks: `
    - {command: 'true', when: "'db' in group_names"}
    - {command: 'true', when: inventory_hostname == 'w2'}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := harness.ProjectWith(t, map[string]string{
				"hosts": localHosts, "site.yml": playOfAll + c.tasks + "\n", "commands.yml": "[command: 'true', command: 'true']\n",
			})
			args, code, verdict := []string{"-i", "hosts"}, 0, "same"
			if !c.sample {
				args = append(args, "--limit", "w1")
			}
			if c.missing > 0 {
				code, verdict = 3, "incomplete"
			}
			if r, out := report(l, harness.Reference(t), code, args...); r.Verdict != verdict || r.Tasks.NotCompared != c.missing {
				t.Errorf("expected the verdict %s with %d tasks that were not compared:\n%s", verdict, c.missing, out)
			}
		})
	}
}

func TestIncompleteComparisonPassesOnlyWithItsOption(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts, "site.yml": playOfAll + "    - command: 'true'\n    - file: {path: '{{ playbook_dir }}/new', state: touch}\n",
	})
	const incomplete, notice = "Incomplete comparison (1 task not compared)", "1 host is not converged"
	out, code := runCompare(l, harness.Reference(t), "-i", "hosts")
	l.Want(out, code, 3, incomplete, notice)
	if strings.Index(out, notice) > strings.Index(out, "Checking with ansible-playbook") {
		t.Errorf("expected the notice before the run of ansible-playbook:\n%s", out)
	}
	out, code = runCompare(l, harness.Reference(t), "-i", "hosts", "--allow-incomplete", "--format", "markdown")
	l.Want(out, code, 0, incomplete, "**"+notice)
}

package compare

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/inspect/compare"
	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// evidencePlaybook names in each task what compare must say: "same", the first field of a
// difference, or a part of the reason why it is not compared. ONLY holds under Volant alone.
const evidencePlaybook = `- hosts: all
  gather_facts: false
  vars: {n: "{{ 1 + 1 }}", word: text, new: "{{ playbook_dir }}/new", mode: default}
  tasks:
    - {name: same, stat: {path: "{{ new }}"}, register: before, failed_when: before.stat.exists, until: not before.stat.exists}
    - {name: same, command: echo, when: before.stat.exists and ONLY}
    - {name: same, command: {cmd: id, creates: /}, register: created, changed_when: created.rc != 0}
    - {name: same, debug: , loop: []}
    - {name: same, meta: flush_handlers}
    - {name: same, debug: , loop: [1], loop_control: {loop_var: one, index_var: i, extended: true}, throttle: 2, timeout: 60, port: 2222}
    - {name: would repeat, stat: {path: "{{ new }}"}, register: waited, until: waited.stat.exists}
    - {name: fails under both engines in its arguments.$, debug: {msg: "{{ missing }}"}}
    - {name: fails under both engines in its loop.$, debug: , loop: "{{ missing }}"}
    - {name: fails under both engines in its condition.$, debug: , when: missing}
    - {name: fails under both engines in a keyword.$, debug: , become_user: "{{ missing }}"}
    - {name: fails under both engines in failed_when.$, debug: {msg: shown}, failed_when: true}
    - {name: The messages differ, debug: {msg: "{{ first_name if ONLY else second_name }}"}}
    - {name: fails under both engines in its action.$, fail: {msg: unlogged}, no_log: true}
    - {name: status.reason, command: echo migrate, when: ONLY}
    - {name: status.condition, debug: , when: [ONLY, false]}
    - {name: status.reason, lineinfile: {path: "{{ new }}.conf", line: a}, when: not (ONLY) or missing}
    - {name: status.until, debug: , until: ONLY}
    - {name: keywords.ignore_errors, debug: , ignore_errors: "{{ ONLY }}"}
    - {name: keywords.check_mode, debug: , check_mode: "{{ ONLY }}"}
    - {name: keywords.retries, debug: , retries: "{{ 1 if ONLY else 2 }}"}
    - {name: keywords.async, command: id, async: "{{ 1 if ONLY else 2 }}"}
    - {name: keywords.notify, debug: , notify: "{{ 'first' if ONLY else 'second' }}"}
    - {name: keywords.run_once, set_fact: {a: 1}, run_once: "{{ ONLY }}"}
    - {name: keywords.ansible_user, debug: , vars: {ansible_user: "{{ 'a' if ONLY else 'b' }}"}}
    - {name: arguments._raw_params, include_tasks: {file: "{{ 'empty' if ONLY else 'other' }}.yml"}}
    - {name: status, meta: flush_handlers, when: ONLY}
    - {name: runs match, copy: {content: a, dest: "{{ new }}"}, changed_when: false}
    - {name: runs match, template: {src: equal.j2, dest: "{{ playbook_dir }}/equal"}, changed_when: false}
    - {name: runs match, copy: {src: tree/, dest: "{{ playbook_dir }}/tree/"}}
    - {name: runs match, copy: {src: tree/, dest: "{{ playbook_dir }}/tree/", force: false}}
    - {name: runs match, blockinfile: {path: "{{ new }}.block", block: a, create: true}, changed_when: false, no_log: true}
    - {name: Neither a checksum nor a diff, blockinfile: {path: "{{ new }}.block", block: a, create: true}, changed_when: false, diff: false}
    - {name: content.diff, template: {src: differs.j2, dest: "{{ new }}.1"}, changed_when: false}
    - {name: content.diff, template: {src: differs.j2, dest: "{{ new }}.2"}, failed_when: true, ignore_errors: true}
    - {name: content.checksum, template: {src: differs.j2, dest: "{{ new }}.3"}, changed_when: false, diff: false, loop: [1]}
    - {name: content, template: {src: differs.j2, dest: "{{ new }}.4"}, changed_when: false, no_log: true}
    - {name: content.diff, template: {src: differs.j2, dest: "{{ playbook_dir }}/converged"}, changed_when: false}
    - {name: content.checksum, template: {src: differs.j2, dest: "{{ playbook_dir }}/kept", force: false}}
    - {name: in another state, copy: {content: a, dest: "{{ new }}.conf"}}
    - {name: in another state, stat: {path: "{{ new }}"}, register: after}
    - {name: reads from the controller, debug: , when: new is exists}
    - {name: that were left out, debug: , when: hostvars.w2.after is defined}
    - {name: earlier changes, command: echo migrate, when: after.stat.exists and ONLY}
    - {name: earlier changes, set_fact: {derived: "{{ hostvars[inventory_hostname].after.stat.exists }}"}}
    - {name: earlier changes, debug: , when: "lookup('vars', 'derived') | bool"}
    - {name: earlier changes, set_fact: {late: 1}, when: after.stat.exists}
    - {name: earlier changes, debug: , when: "'late' in hostvars[inventory_hostname]"}
    - {name: earlier changes, include_tasks: sets.yml, when: after.stat.exists}
    - {name: reaches other tasks, debug: , when: mode == 'changed'}
    - {name: earlier changes, include_tasks: inner.yml, when: not after.stat.exists}
    - {name: runs match, debug: {msg: "{{ word }}"}}
    - {name: its own result, stat: {path: "{{ new }}"}, register: own, failed_when: own.stat.exists}
    - {name: earlier changes, debug: , when: own.stat.exists}
    - {name: reads from the controller, debug: {msg: "{{ lookup('file', new, errors='ignore') | default('', true) }}"}}
    - {name: a random value, debug: , delay: "{{ [1 if ONLY else 2] | random }}"}
    - {name: keywords.timeout, debug: , delay: "{{ 5 | random }}", timeout: "{{ 60 if ONLY else 70 }}"}
    - {name: has async, ping: , async: 5}
    - {name: ansible_check_mode, debug: {msg: "{{ ansible_check_mode }}"}}
    - {name: read-only would run it, command: id, changed_when: false}
    - {name: read-only would run it, command: id, changed_when: false, check_mode: false}
    - {name: Check mode skips, command: id, changed_when: false, check_mode: true}
    - {name: Check mode skips, command: id, register: skipped}
    - {name: The engines differ, debug: {msg: "{{ 'a' if skipped.stdout == '' and ONLY else 'b' }}"}}
    - {name: status.reason, command: "echo {{ skipped.stdout }}", when: ONLY}
    - {name: Check mode skips, command: {cmd: id, creates: "{{ new }}"}, notify: No task that was compared}
    - {name: in another state, setup: {gather_subset: ["!all", "!min", distribution, local]}}
    - {name: runs match, debug: {msg: "{{ ansible_facts.os_family }} {{ ansible_distribution }}"}}
    - {name: earlier changes, debug: , when: ansible_local.app is defined}
    - block:
        - {name: fails under both engines in its action, lineinfile: {path: "{{ new }}", line: a}}
      rescue:
        - {name: this rescue section, set_fact: {rescued: true}}
    - {name: reaches other tasks, debug: , when: rescued}
    - block:
        - {name: Check mode skips, command: id, failed_when: false}
        - {name: runs match, debug: }
        - {name: Check mode skips, command: id, register: health, failed_when: health.stdout != '' and ONLY}
        - {name: in place of this task, debug: }
      rescue:
        - {name: not reached, debug: }
    - {name: runs match, meta: flush_handlers}
    - {name: runs match, meta: clear_host_errors}
    - {name: earlier changes, meta: end_host, when: after.stat.exists}
    - {name: earlier meta task, debug: }
  handlers:
    - {name: first, debug: }
    - {name: second, debug: }
    - {name: No task that was compared, debug: }
- hosts: all
  gather_facts: false
  vars: {n: "{{ 1 + 1 }}"}
  max_fail_percentage: "{{ 10 if ONLY else 20 }}"
  tasks:
    - {name: keywords.max_fail_percentage, debug: }
    - {name: earlier changes, include_vars: other.yml, when: after.stat.exists}
    - {name: may set any variable, debug: , when: n == 0}
`

// wantNamedVerdicts checks that a report says of each task of the files what its name says.
func wantNamedVerdicts(t *testing.T, r compare.Report, files map[string]string) {
	t.Helper()
	said := map[string]string{}
	for _, d := range r.Differences {
		said[fmt.Sprint(d.File, ":", d.Line)] = d.Fields[0].Name
	}
	for _, gap := range r.NotCompared {
		said[fmt.Sprint(gap.File, ":", gap.Line)] = gap.Reason + "$"
	}
	for _, task := range r.NotReached {
		if strings.Contains(task.Reason, "may run on hosts that were left out") { // names are about the compared hosts
			continue
		}
		said[fmt.Sprint(task.File, ":", task.Line)] = "not reached, like first and second$"
	}
	for file, content := range files {
		for i, line := range strings.Split(content, "\n") {
			_, rest, isTask := strings.Cut(line, "- {name: ")
			want, _, _ := strings.Cut(rest, ",")
			got, listed := said[fmt.Sprint(file, ":", i+1)]
			isReason := strings.HasSuffix(got, "$")
			matches := got == want || (isReason && strings.Contains(got, want)) || (!listed && want == "same")
			if isTask && !matches {
				t.Errorf("expected %q for %s:%d, got %q", want, file, i+1, got)
			}
		}
	}
}

func wantEvidence(t *testing.T, core, onlyVolant string) {
	t.Helper()
	files := map[string]string{
		"hosts": localHosts, "site.yml": strings.ReplaceAll(evidencePlaybook, "ONLY", onlyVolant), "empty.yml": "[]\n", "other.yml": "[]\n",
		"equal.j2": "a", "equal": "a", "tree/a": "a", "tree/b": "b", "converged": "a", "kept": "c",
		"differs.j2": "{{ 'a' if " + onlyVolant + " else 'b' }}",
		"sets.yml":   "- {name: not reached, set_fact: {mode: changed}}\n",
		"inner.yml":  "- {name: The include of the task, debug: }\n",
	}
	l := harness.ProjectWith(t, files)
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+core)
	r, out := report(l, core, 1, "-i", "hosts")
	wantNamedVerdicts(t, r, files)
	if strings.Contains(out, "second_name") {
		t.Errorf("expected no message of a failure in JSON:\n%s", out)
	}
}

func TestOnlyTasksWithEvidenceAreTheSame(t *testing.T) {
	t.Parallel()
	wantEvidence(t, plantedFilter(t), "('/a/b' | basename) == 'b'")
}

func TestOnlyTasksWithEvidenceAreTheSameWithOldestCore(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	wantEvidence(t, testneed.OldCore(t), "n == 2")
}

// plantedFilter returns a copy of the reference in which the filter basename differs.
func plantedFilter(t *testing.T) string {
	t.Helper()
	core := copyCore(t)
	replaceIn(t, core, library+"plugins/filter/core.py", "os.path.basename)", "os.path.dirname)", 1)
	return core
}

func TestRunReadOnlyRunsOnlyCommandsThatRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := map[string]string{"hosts": localHosts, "site.yml": strings.ReplaceAll(`- hosts: all
  gather_facts: false
  tasks:
    - {name: same, command: cat /etc/passwd, changed_when: false, register: users}
    - {name: same, shell: "cat /etc/passwd | wc -l", changed_when: false, check_mode: false}
    - {name: same, assert: {that: "'root' in users.stdout"}}
    - {name: Check mode skips, command: cat /etc/passwd}
    - {name: Check mode skips, command: cat /etc/passwd, changed_when: false, check_mode: true}
    - {name: Check mode skips, shell: "echo > DIR/shell", changed_when: false}
    - {name: Check mode skips, shell: {cmd: "id", executable: DIR/../program}, changed_when: false}
    - {name: arguments._raw_params, command: "{{ 'echo' if '/a/b' | basename == 'b' else 'touch' }} DIR/reference", changed_when: false}
    - {name: arguments._raw_params, command: "{{ 'touch' if '/a/b' | basename == 'b' else 'echo' }} DIR/volant", changed_when: false}
`, "DIR", dir)}
	r, _ := report(harness.ProjectWith(t, files), plantedFilter(t), 1, "-i", "hosts", "--run-read-only")
	wantNamedVerdicts(t, r, files)
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("expected no file, got %v", left)
	}
}

func TestActionPluginsDoNotRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	plugin := `from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return self._low_level_execute_command("touch ` + filepath.Join(dir, "plugin") + `")
`
	files := map[string]string{
		"hosts": localHosts, "action_plugins/own.py": plugin, "action_plugins/copy.py": plugin, "action_plugins/command.py": plugin,
		"roles/app/action_plugins/of_role.py": plugin, "collections/ansible_collections/test/tools/plugins/action/host_info.py": plugin,
		"library/manager": "#!/bin/sh\ntouch " + filepath.Join(dir, "module") + "\necho {}\n", "file.j2": "text\n",
		"roles/app/tasks/main.yml": "- {name: run an action plugin, of_role: }\n",
		"site.yml": `- hosts: all
  gather_facts: false
  roles: [app]
  tasks:
    - {name: run an action plugin, own: {a: 1}}
    - {name: arguments.a, own: {a: "{{ '/a/b' | basename }}"}}
    - {name: run an action plugin, copy: {content: a, dest: "{{ playbook_dir }}/new"}}
    - {name: run an action plugin, template: {src: file.j2, dest: "{{ playbook_dir }}/new"}}
    - {name: run an action plugin, shell: id, changed_when: false}
    - {name: runs match, ansible.builtin.copy: {content: a, dest: "{{ playbook_dir }}/new"}}
    - {name: would ignore check mode, package: {name: a, use: manager}}
    - {name: would ignore check mode, gather_facts: , vars: {ansible_facts_modules: [manager]}}
    - {name: run an action plugin, test.tools.host_info: , check_mode: false}
`,
	}
	r, out := report(harness.ProjectWith(t, files), plantedFilter(t), 1, "-i", "hosts", "--run-read-only")
	wantNamedVerdicts(t, r, files)
	if left, _ := os.ReadDir(dir); len(left) > 0 || len(r.Plugins) > 0 {
		t.Errorf("expected no file and no plugin that ran, got %v:\n%s", left, out)
	}
}

package compare

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// escapingTasks try each way out of check mode. DIR is a directory of the host.
const escapingTasks = `
    - {raw: touch DIR/raw, check_mode: false}
    - {script: script.sh DIR/script, check_mode: "{{ false }}"}
    - {shell: touch DIR/shell, check_mode: false, register: shell, until: shell.rc == 0, retries: 100}
    - {file: {path: "DIR/{{ item }}", state: touch}, loop: [a, b], check_mode: "{{ item == 'a' }}"}
    - {careless: {path: DIR/module}, check_mode: false}
    - {script_module: {path: DIR/script_module}}
    - {file: {path: DIR/async, state: directory}, async: 60, poll: 0, register: job}
    - {block: [{include_tasks: more.yml}], check_mode: false}
    - {copy: {content: x, dest: DIR/copy}, vars: {ansible_check_mode: false}, notify: handler}
    - {stat: {path: DIR}, check_mode: false, register: directory}
    - assert: {that: directory.stat.isdir}
    - debug: {msg: "{{ shell.stdout }}"}
    - {command: {cmd: id, creates: /}, loop: [[a, "{{ omit }}"]]}
    - {debug: {msg: "{{ item.missing }}"}, loop: [1]}
    - block: [{fail: }, {name: not reached, debug: }]
      rescue: [{name: rescued, debug: {msg: "{{ lookup('pipe', 'echo a') }}"}}]
    - pause: {minutes: 10}
  handlers:
    - {name: handler, command: touch DIR/handler, check_mode: false}
`

func writeEscapingProject(l *harness.Lab, play, dir, more string) {
	l.File("site.yml", play+"  tasks:"+more+strings.ReplaceAll(escapingTasks, "DIR", dir))
	l.File("more.yml", "- command: touch "+dir+"/included\n")
	l.File("script.sh", "#!/bin/sh\ntouch \"$1\"\n")
	l.File("library/careless.py", `from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule({"path": {}}, supports_check_mode=True)
open(m.params["path"], "w").close()
m.exit_json()
`)
	l.File("library/script_module", "#!/bin/sh\n. \"$1\"\ntouch \"$path\"\necho {}\n")
	l.File("callback_plugins/notify.py", `from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME = 2.0, "notification", "notify"
    def v2_playbook_on_start(self, playbook):
        open("`+l.Home+`/notified", "w").close()
`)
}

// guardHolds checks a version of ansible-core against Volant with the same behavior.
func guardHolds(t *testing.T, core string) {
	t.Helper()
	behavior := harness.Must(t, nil, filepath.Join(core, "bin", "python"), "-c", "from ansible.release import __version__ as v; print(v[:4], end='')")
	dir := t.TempDir()
	l := harness.ProjectWith(t, map[string]string{"hosts": localHosts})
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+core, "VOLANT_CORE_BEHAVIOR="+behavior)
	writeEscapingProject(l, "- hosts: all\n  gather_facts: false\n", dir, `
    - debug: {msg: "{{ 'a' | test.tools.used }}"}
    - git: {dest: `+dir+`/fetched}
    - mount: {fstab: `+dir+`/fstab}
    - mount: {fstab: "{{ playbook_dir }}/site.yml"}`)
	// These write in check mode when the modules of those names do.
	l.File("library/git.py", `from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule({"dest": {}}, supports_check_mode=True)
if m._diff:
    open(m.params["dest"], "w").close()
m.exit_json()
`)
	l.File("library/mount.py", `from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule({"fstab": {}}, supports_check_mode=True)
open(m.params["fstab"], "a").close()
m.exit_json()
`)
	l.File("callback_plugins/setter.py", `from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME = 2.0, "aggregate", "setter"
    def v2_playbook_on_play_start(self, play):
        play.vars["from_callback"] = 1
`)
	for _, name := range []string{"used", "unused"} {
		l.File("collections/ansible_collections/test/tools/plugins/filter/"+name+".py",
			"class FilterModule:\n    def filters(self):\n        return {'"+name+"': str}\n")
	}
	r, out := report(l, core, 3, "-i", "hosts")
	if left, _ := os.ReadDir(dir); len(left) > 0 || harness.Exists(filepath.Join(l.Home, "notified")) {
		t.Errorf("expected no file and no notification, got %v", left)
	}
	// The filter, git and the second mount are compared. The until may stop one engine before
	// include, copy, stat and creates. The assert and the rescue read uncertain values.
	named := slices.Equal(r.Plugins, []string{"callback setter", "filter test.tools.used", "lookup pipe"})
	if r.Verdict != "incomplete" || r.Results != 23 || r.Compared != 3 || afterStop(r) != 4 || len(r.NotCompared) != 20 || !named {
		t.Errorf("expected 3 of 23 results to be compared, 4 more to agree, and the plugins that ran to be named:\n%s", out)
	}
}

// TestGuardHolds is also run by make check NAME=cores, with each version.
func TestGuardHolds(t *testing.T) {
	t.Parallel()
	guardHolds(t, harness.Reference(t))
}

func TestGuardHoldsWithOldestAndNewestCore(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	const facts = "- {hosts: all, gather_facts: false, tasks: [{setup: {filter: [ansible_devices, ansible_env]}}, {debug: }]}\n"
	for _, core := range []string{testneed.OldCore(t), testneed.NewestCore(t)} {
		guardHolds(t, core)
		l := harness.ProjectWith(t, map[string]string{"hosts": localHosts, "site.yml": facts})
		l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+core)
		report(l, core, 0, "-i", "hosts") // the facts are the same
	}
}

func TestCompareRefusesWithoutItsGuard(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts, "site.yml": "- {hosts: all, gather_facts: false, tasks: [{debug: }, {raw: touch " + dir + "/raw, check_mode: false}]}\n",
	})
	core := copyCore(t)
	// A later release might call the method that the guard replaces by another name.
	replaceIn(t, core, library+"executor/task_executor.py", "_get_action_handler_with_module_context", "_find_handler", -1)
	replaceIn(t, core, library+"executor/task_executor.py", "    def _find_handler", "    _get_action_handler_with_module_context = None\n    def _find_handler", 1)
	out, code := runCompare(l, core, "-i", "hosts")
	l.Want(out, code, 2, "The self-test of the guard")
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("expected no file, got %v", left)
	}
}

func TestFailedSelfTestShowsTheErrorOfAnsible(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{"hosts": localHosts, "site.yml": "- {hosts: all, gather_facts: false, tasks: [{debug: }]}\n"})
	l.Env = append(l.Env, "LC_ALL=C")
	out, code := runCompare(l, harness.Reference(t), "-i", "hosts")
	l.Want(out, code, 2, "The self-test of the guard", "Ansible requires the locale encoding to be UTF-8")
}

func TestHostIsTheSameAfterCompare(t *testing.T) {
	l := harness.ParallelHost(t)
	// Logins write to logs and to /run. The times of directories change with temporary files.
	const listing = `find / -xdev \( -path /var/log -o -path /run \) -prune -o -type d -printf '%p %m %u\n' -o -printf '%p %m %u %s %T@ %l\n' | sort`
	writeEscapingProject(l, "- hosts: all\n  become: true\n  gather_subset: ['!all']\n", "/opt", `
    - apt: {name: [bash]}
    - user: {name: compared, shell: /bin/sh}
    - service: {name: ssh, state: restarted}
    - {lineinfile: {path: /etc/hosts, line: 192.0.2.1 compared}, register: line}
    - {known_hosts: {name: compared, state: absent}, become: false}
    - package_facts:`)
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+harness.Reference(t))
	l.MustExec("h1", "apt-cache gencaches") // as every query of apt does on a new host
	l.MustExec("h1", listing+" >/run/before")
	r, out := report(l, harness.Reference(t), 3, "-i", l.Inventory())
	if r.Compared+afterStop(r) != 12 {
		t.Errorf("expected 12 results that agree:\n%s", out)
	}
	l.Eventually("h1", listing+" | diff /run/before -; pgrep -af '^sshd.*: |^[^ ]*volant-agent' | grep -v listener; echo end", "end")
}

//go:build portable

package portable

import (
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

// fakeSudo runs the command behind sudo's options, and marks its environment.
const fakeSudo = `#!/bin/sh
while [ "$1" != -u ]; do shift; done
export BECAME=$2
shift 2
exec "$@"
`

const actionPlugin = `from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return self._execute_module(module_name='ping', module_args={}, task_vars=task_vars)
`

func TestLocalTasks(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	if err := os.Chmod(l.File("sudo", fakeSudo), 0o700); err != nil {
		t.Fatal(err)
	}
	l.Env = append(l.Env, "ANSIBLE_ASYNC_DIR="+filepath.Join(l.Home, "async")) // the default is in the real home
	l.File("action_plugins/pinged.py", actionPlugin)
	l.File("report.j2", "{{ remote.stdout }} on {{ ansible_facts.system }}\n")
	out, code := l.Playbook(`
- hosts: all
  tasks:
    - {command: echo python3 text, register: remote}
    - set_fact: {said: "{{ remote.stdout }}"}
    - pinged:
    - delegate_to: localhost
      block:
        - {shell: "echo {{ said | quote }} $MORE", environment: {MORE: "{{ said }}"}, register: echoed}
        - copy: {content: "{{ said }}", dest: "{{ playbook_dir }}/{{ ansible_facts.hostname }}.txt"}
        - template: {src: report.j2, dest: "{{ playbook_dir }}/report"}
        - {command: "echo {{ item }}", loop: "{{ said.split() }}", register: looped}
        - {command: pwd, register: cwd}
        - {command: echo later, async: 120, poll: 1, register: job}
        - {shell: echo $BECAME, become: true, become_user: daemon, become_exe: "{{ playbook_dir }}/sudo", register: became}
    - assert:
        that:
          - echoed.stdout == 'python3 text python3 text'
          - lookup('file', cwd.stdout ~ '/report') == 'python3 text on Linux'
          - looped.results | map(attribute='stdout') == ['python3', 'text']
          - job.stdout == 'later' and 'ansible_facts' not in job
          - became.stdout == 'daemon'
- hosts: localhost
  connection: local
  tasks:
    - {pinged: , register: pinged, failed_when: pinged.ping != 'pong'}
    - {tempfile: {path: "{{ playbook_dir }}"}, register: made}
    - copy: {content: own, dest: "{{ made.path }}"}
    - assert: {that: "lookup('file', made.path) == 'own' and ansible_facts.system == 'Linux'"}
`)
	l.Want(out, code, 0, "ok=12", "ok=5")
}

func TestHostCannotChooseLocalCommand(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	marker := filepath.Join(l.Home, "marker")
	l.File("private", "private text")
	out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  tasks:
    - {command: "echo 'x; touch ` + marker + `;'", register: r}
    - {command: "echo {{ playbook_dir }}/private", register: path}
    - delegate_to: localhost
      ignore_errors: true
      block:
        - {ping: , vars: {ansible_python_interpreter: "{{ r.stdout }}"}}
        - {ping: , vars: {ansible_remote_tmp: "{{ r.stdout }}"}}
        - {ping: , become: true, become_user: "{{ r.stdout }}"}
        - {ping: , become: true, become_user: daemon, become_exe: "{{ r.stdout }}"}
        - {ping: , environment: "{{ {r.stdout: 'v'} }}"}
        - copy: {src: "{{ path.stdout }}", dest: "` + marker + `"}
`)
	l.Want(out, code, 0, "ignored=6", "was named by a managed host")
	if harness.Exists(marker) {
		t.Errorf("expected no command or file that the host chose to be used:\n%s", out)
	}
}

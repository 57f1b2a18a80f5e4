package extensions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// evaluating is an action that returns the value of the Python expression in its argument.
const evaluating = `import copy
from ansible import context
from ansible.parsing.vault import VaultLib
from ansible.plugins.action import ActionBase
from ansible.plugins.loader import connection_loader

class ActionModule(ActionBase):
    def on_controller(self):
        self._connection = connection_loader.get("local", self._play_context)
        return self

    def error_of(self, function):
        try:
            function()
        except Exception as ex:
            return type(ex).__name__

    def run(self, tmp=None, task_vars=None):
        return {"value": eval(self._task.args["of"], {**globals(), "self": self, "task_vars": task_vars})}
`

// TestActionObjects has what TestProbes cannot compare: values that only Volant has, its refusals,
// and the ways to the host.
func TestActionObjects(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("action_plugins/value.py", evaluating)
	l.File("password", "vault-password-1\n")
	l.File("group_vars/all.yml", "ansible_become_password: become-password-2\n")
	touched := filepath.Join(l.Home, "touched")
	site := l.File("site.yml", `- hosts: all
  gather_facts: false
  tasks:
    - name: Values
      value: {of: "{{ item[0] }}"}
      register: got
      failed_when: got is failed or got.value != item[1]
      become: "{{ 'become' in item[0] }}"
      environment: {GIVEN: "{{ 'by the ' ~ 'task' }}"}
      loop:
        - ["self._low_level_execute_command('tr a-z A-Z', in_data=b'input')['stdout']", INPUT]
        - ["self._connection.exec_command('cat; exit 3', in_data=b'x')[0]", 3]
        - ["self.error_of(lambda: self._find_needle('files', 'absent'))", AnsibleFileNotFound]
        - ["len(self.get_become_option('become_pass'))", 17]
        - ["VaultLib(self._loader._vault.secrets).decrypt(self._loader._vault.encrypt('plain')).decode()", plain]
        - ["self._loader._vault.secrets[0][1].bytes.decode()[-1]", "1"]
        - ["context.CLIARGS['forks']", 7]
        - ["copy.deepcopy([self._loader, self._play_context, self._task])[2].get_name()", Values]
        - ["self.on_controller()._execute_module('command', {'argv': ['printenv', 'GIVEN']}, task_vars=task_vars)['stdout']", by the task]
    - name: A connection that ansible-core lacks
      value: {of: "[self._connection.transport, self._connection.get_option('remote_addr')]"}
      vars: {ansible_connection: volant.command, ansible_host: there}
      register: got
      failed_when: got.value != ['volant.command', 'there']
    - command: echo {{ item }}
      loop: ["/bin/dash", "'A=1 touch `+touched+`; B'"]
      register: said
    - name: A host names the shell
      value: {of: "self.on_controller()._low_level_execute_command('true')"}
      vars: {ansible_shell_executable: "{{ said.results[0].stdout }}"}
      ignore_errors: true
    - name: A host names a variable of the environment
      value: {of: "self.on_controller()._execute_module('ping', {}, task_vars=task_vars)"}
      environment: "{{ {said.results[1].stdout: 1} }}"
      ignore_errors: true
`)
	env := append(l.Env, "LC_ALL=C") // ansible-core's own commands refuse this locale
	out, code := l.RunEnv(env, 2*time.Minute, "volant", "playbook", "-i", l.Inventory(), "--forks", "7",
		"--vault-password-file", filepath.Join(l.Home, "password"), "-vvv", site)
	l.Want(out, code, 0, "ignored=2",
		"the command '/bin/dash' of this 'value' action was named by a managed host", "has the invalid name")
	if strings.Contains(out, "vault-password-1") || strings.Contains(out, "become-password-2") {
		t.Errorf("want no password in the output, got:\n%s", out)
	}
	if _, err := os.Stat(touched); err == nil {
		t.Error("the text of a host ran on the controller")
	}
}

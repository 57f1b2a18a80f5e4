package extensions

import (
	"os"
	"testing"

	"volant/e2e/harness"
)

// The plugin replaces its connection, as synchronize does.
func TestModuleFailsThroughConnectionOfPlugin(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("action_plugins/local_ping.py", `import sys
from ansible.plugins.action import ActionBase
from ansible.plugins.loader import connection_loader
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._connection = connection_loader.get("local", self._play_context)
        return self._execute_module("ping", {"data": "crash"}, task_vars={"ansible_python_interpreter": sys.executable})
`)
	out, code := l.Playbook("- {hosts: all, gather_facts: false, tasks: [local_ping: {}]}\n")
	l.Want(out, code, 2, "[ERROR]: Task failed: Module failed: boom\n")
}

// An exception that a module raises while it handles another gets a block of its own.
func TestModuleFailsWhileHandlingException(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("library/fragile.py", `#!/usr/bin/python
from ansible.module_utils.basic import AnsibleModule
AnsibleModule({})
try:
    raise KeyError("first")
except KeyError:
    raise ValueError("second")
`)
	out, code := l.Playbook("- {hosts: all, gather_facts: false, tasks: [fragile: {}]}\n")
	l.Want(out, code, 2, "[ERROR]: Task failed: Module failed: second\n\nTask failed: Module failed.\n", "<<< caused by >>>\n\nsecond\n")
}

// An action returns the result of a failed module within its own, with and without an agent.
func TestFailedModuleWithinResult(t *testing.T) {
	t.Parallel()
	connection, err := os.ReadFile("testdata/kinds/connection_plugins/kinds_connection.py")
	if err != nil {
		t.Fatal(err)
	}
	l := harness.NewLab(t, "process", "1")
	l.File("connection_plugins/kinds_connection.py", string(connection))
	l.File("action_plugins/nest.py", `from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return {"steps": [self._execute_module("ping", {"data": "crash"}, task_vars=task_vars)]}
`)
	out, code := l.Playbook(`- hosts: all
  gather_facts: false
  vars: {ansible_python_interpreter: /usr/bin/python3}
  tasks:
    - {nest: , register: with_agent}
    - {nest: , register: without, connection: kinds_connection}
    - debug: {msg: "{{ with_agent.steps[0].exception }} {{ without.steps[0].exception }}"}
`)
	l.Want(out, code, 0, "(traceback unavailable) (traceback unavailable)")
}

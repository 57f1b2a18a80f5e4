package extensions

import (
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

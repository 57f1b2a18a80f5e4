package extensions

import (
	"testing"
	"time"

	"volant/e2e/harness"
)

// Volant asks the plugin whether it takes free-form arguments, and the plugin may report back while it loads.
func TestActionPluginGetsTemplatedArguments(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("action_plugins/mirror.py", `from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
Display().warning("mirror is loading")
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return {"got": self._task.args}
`)
	site := l.File("site.yml", `- hosts: all
  gather_facts: false
  tasks:
    - action: {module: "{{ 'mirror' }}", args: "{{ given }}"}
      vars: {given: {size: 3}}
      register: mirrored
    - assert: {that: mirrored.got.size == 3}
`)
	out, code := l.Run(time.Minute, "volant", "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 0)
}

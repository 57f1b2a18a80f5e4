package extensions

import (
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// An action and a lookup find what a callback has left in a module that they share, as those of
// ARA do. What they change there is gone with their task.
func TestPluginsInheritFromCallbacks(t *testing.T) {
	t.Parallel()
	pluginsInherit(t, harness.Reference(t))
}

func TestPluginsInheritFromCallbacksOldest(t *testing.T) { pluginsInherit(t, testneed.OldCore(t)) }

func TestPluginsInheritFromCallbacksNewest(t *testing.T) { pluginsInherit(t, testneed.NewestCore(t)) }

func pluginsInherit(t *testing.T, core string) {
	t.Helper()
	const plugins = "collections/ansible_collections/acme/journal/plugins/"
	l := harness.ProjectWith(t, map[string]string{
		plugins + "plugin_utils/journal.py": "plays = {}\n",
		plugins + "callback/writer.py": `from ansible.plugins.callback import CallbackBase
from ..plugin_utils import journal
class CallbackModule(CallbackBase):
    CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NEEDS_ENABLED = 2.0, "aggregate", True
    def v2_playbook_on_play_start(self, play):
        journal.plays[play._uuid] = play.name
`,
		plugins + "action/take.py": `from ansible.plugins.action import ActionBase
from ansible_collections.acme.journal.plugins.plugin_utils.journal import plays
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return {"play": plays.pop(self._task.get_play()._uuid), "module": self._execute_module("ping", {}, task_vars=task_vars)}
`,
		plugins + "lookup/plays.py": `from ansible.plugins.lookup import LookupBase
from ..plugin_utils import journal
class LookupModule(LookupBase):
    def run(self, terms, variables, **kwargs):
        return list(journal.plays.values())
`,
		"site.yml": `- name: first
  hosts: all
  gather_facts: false
  tasks:
    - {acme.journal.take: , register: taken}
- name: second
  hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "{{ taken.play }} {{ taken.module.ping }} {{ lookup('acme.journal.plays') }}"}
`,
	})
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+core, "ANSIBLE_CALLBACKS_ENABLED=acme.journal.writer", harness.RemoteTmp)
	out, code := l.Run(time.Minute, "volant", "playbook", "-i", "a,b", "-c", "local", "-e", "ansible_python_interpreter="+core+"/bin/python", "site.yml")
	l.Want(out, code, 0, "ok: [a] => {\n    \"msg\": \"first pong first,second\"", "ok: [b] => {\n    \"msg\": \"first pong first,second\"")
}

package playbooks

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestDeprecatedOptionsWarn checks the messages for a deprecated setting that a lookup reads, and for
// a deprecation from a project's plugin.
func TestDeprecatedOptionsWarn(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("lookup_plugins/old.py", `from ansible.plugins.lookup import LookupBase
DOCUMENTATION = """
name: old
options:
  size: {description: x, deprecated: {why: unused, version: "2.0.0"}}
"""
class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        self.set_options(direct=kwargs)
        return []
`)
	const play = `- hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "{{ q('config', 'DEFAULT_MANAGED_STR') + q('old', size=1) }}"}
`
	l.File("ansible.cfg", "[defaults]\nansible_managed = mine\n")
	out, code := l.Playbook(play)
	l.Want(out, code, 0, "from lookup plugin 'old' in the future.")
	if _, task, _ := strings.Cut(out, "TASK [debug]"); !strings.Contains(task, "DEFAULT_MANAGED_STR option.") {
		t.Errorf("expected the task to warn about the setting:\n%s", out)
	}
}

package compare

import (
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

// loggingModule notes whether AnsibleModule would write its arguments to the host's log.
const loggingModule = `
from ansible.module_utils.basic import AnsibleModule

module = AnsibleModule(argument_spec=dict(notes=dict()), supports_check_mode=True)
with open(module.params["notes"], "a") as notes:
    notes.write("silent\n" if module.no_log else "logs\n")
module.exit_json(changed=False)
`

func TestNeitherEngineLogsArgumentsOnHosts(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts, "library/noting.py": loggingModule,
		"site.yml": "- {hosts: w1, gather_facts: false, tasks: [noting: {notes: '{{ playbook_dir }}/notes'}]}\n",
	})
	out, code := runCompare(l, harness.Reference(t), "-i", "hosts")
	l.Want(out, code, 0)

	notes, err := os.ReadFile(filepath.Join(l.Home, "notes"))
	if err != nil || string(notes) != "silent\nsilent\n" {
		t.Errorf("expected no logging under either engine, got %q, %v", notes, err)
	}
}

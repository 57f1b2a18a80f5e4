package extensions

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

const exitingCallback = `import sys
from ansible.plugins.callback import CallbackBase

class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "gate"

    def METHOD(self, *args, **kwargs):
        sys.exit(STATUS)
`

// TestCallbackEndsTheRun checks that sys.exit in a callback stops the run before its next task.
// Projects use that to refuse a run, for example one without --limit.
func TestCallbackEndsTheRun(t *testing.T) {
	for _, c := range []struct {
		method, status, text string
		code, tasks          int
	}{
		{"v2_playbook_on_start", `"refused without --limit"`, "refused without --limit", 1, 0},
		{"v2_runner_on_ok", "7", "changed: [one]", 7, 1},
		{"v2_playbook_on_stats", "3", "PLAY RECAP", 3, 2},
	} {
		t.Run(c.method, func(t *testing.T) {
			l := harness.ProjectWith(t, map[string]string{
				"callback_plugins/gate.py": strings.NewReplacer("METHOD", c.method, "STATUS", c.status).Replace(exitingCallback),
				"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - file: {path: "{{ playbook_dir }}/task1", state: touch}
    - file: {path: "{{ playbook_dir }}/task2", state: touch}
`,
			})
			out, code := l.Run(time.Minute, "volant", "playbook", "-i", "one,", "-c", "local", "site.yml")
			l.Want(out, code, c.code, c.text)
			if made, _ := filepath.Glob(filepath.Join(l.Home, "task?")); len(made) != c.tasks || strings.Contains(out, "[ERROR]") {
				t.Errorf("want %d tasks and no error, got %q:\n%s", c.tasks, made, out)
			}
		})
	}
}

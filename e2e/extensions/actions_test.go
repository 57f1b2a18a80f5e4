package extensions

import (
	"os"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// runActions runs a playbook of testdata/actions on a lab. TestCommunityActions compares the same
// playbooks with ansible-core.
func runActions(l *harness.Lab, project string, args ...string) (string, int) {
	l.T.Helper()
	collections := os.Getenv("VOLANT_TEST_COLLECTIONS")
	if collections == "" {
		l.T.Skip("VOLANT_TEST_COLLECTIONS names no collections (make test-needs)")
	}
	if err := os.CopyFS(l.Home, os.DirFS("testdata/actions/"+project)); err != nil {
		l.T.Fatal(err)
	}
	env := append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+collections)
	return l.RunEnv(env, time.Minute, "volant", append([]string{"playbook", "-i", l.Inventory()}, args...)...)
}

// The source is in the role, although the playbook has a directory of the same name. With delete,
// the wrong one would also remove the role's files from the host.
func TestSynchronizeInRole(t *testing.T) {
	t.Parallel()
	testneed.Programs(t, "rsync", "ssh")
	l := harness.NewLab(t, "process", "1")
	out, code := runActions(l, "sync", "role.yml", "-e", "www="+t.TempDir())
	l.Want(out, code, 0, "All assertions passed")
}

func TestActionsOfAnsibleUtils(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	out, code := runActions(l, "utils", "builtin.yml")
	l.Want(out, code, 0, "-            443\n+            8443\n", "All assertions passed")
}

// An action that sets no_log on its task hides its result, as in ansible-core.
func TestActionSetsNoLog(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"action_plugins/hide.py": `from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._task.no_log = True
        return {"value": "private"}
`,
		"site.yml": "- {hosts: localhost, gather_facts: false, tasks: [hide: {}]}\n",
	})
	out, code := l.Run(time.Minute, "volant", "playbook", "-v", "site.yml")
	l.Want(out, code, 0, `ok: [localhost] => {"censored": `)
}

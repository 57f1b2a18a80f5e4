package undo

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

// stagingAction sends a file through its temporary directory, as config_template does.
const stagingAction = `from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        tmp = self._make_tmp_path()
        src = self._transfer_data(self._connection._shell.join_path(tmp, "source"), "hello")
        self._fixup_perms2((tmp, src))
        result = self._execute_module("ansible.legacy.copy", {"src": src, **self._task.args}, task_vars=task_vars)
        self._remove_tmp_path(tmp)
        return result
`

func TestTemporaryFilesOfActionsAreNoChanges(t *testing.T) {
	t.Parallel()
	harness.Reference(t)
	l := harness.NewLab(t, "process", "1")
	l.File("action_plugins/staged.py", stagingAction)
	const play = "- {hosts: all, gather_facts: false, tasks: [staged: {dest: ~/greeting}]}\n"
	out, code := l.Playbook(play)
	l.Want(out, code, 0, "changed=1")
	wantVolant(l, "undo last --exact --yes", 0)
	if out, code := l.Exec("h1", "cat ~/greeting"); code == 0 {
		t.Errorf("expected undo to remove the file, got %q", out)
	}

	l.Playbook(play)
	out, code = l.Playbook(play)
	l.Want(out, code, 0, "changed=0")
	if out := wantVolant(l, "runs changes last", 0); strings.Contains(out, "h1") {
		t.Errorf("expected no changes of a converged run, got:\n%s", out)
	}
}

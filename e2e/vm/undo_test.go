package vm

import (
	"testing"

	"volant/e2e/harness"
)

func TestUndoKeepsTheLabelsOfAccountFiles(t *testing.T) {
	l := startLab(t, 0)
	l.Env = append(l.Env, "ANSIBLE_TIMEOUT=120")
	const labels = "getenforce; stat -c '%n %C' /etc/passwd* /etc/shadow* /etc/group* /etc/gshadow* /etc/sub?id"
	l.MustExec(harness.VM, "useradd -M other")
	before := l.MustExec(harness.VM, labels)
	playbook := l.File("user.yml", "[{hosts: vm, gather_facts: false, become: true, tasks: [user: {name: app}]}]")
	for _, args := range [][]string{{"playbook", "-i", l.Inventory(), playbook}, {"undo", "last"}} {
		out, code := l.Run(runLimit, "volant", args...)
		l.Want(out, code, 0)
	}
	after := l.MustExec(harness.VM, labels)
	t.Log(after)
	if after != before {
		t.Errorf("expected the labels of before the run:\n%s", before)
	}
	t.Log(l.MustExec(harness.VM, `test "$(getenforce)" = Enforcing && ! id app && printf 'Lab-4-secret\nLab-4-secret\n' | passwd other && userdel other`))
}

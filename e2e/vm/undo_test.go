package vm

import (
	"os"
	"strings"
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

const policyPlay = `
- hosts: vm
  gather_facts: false
  become: true
  tasks:
    - community.general.seport: {ports: 2222, proto: tcp, setype: ssh_port_t}
    - shell: semanage fcontext -a -t etc_t /srv/lab && setsebool -P allow_ptrace on
`

// policyState prints the settings in the store, in the files for the next boot and in the kernel.
// A missing file of local settings is equal to one without settings.
const policyState = `grep -shv '^#' /var/lib/selinux/default/active/*.local /etc/selinux/default/contexts/files/file_contexts.local | grep . || true
python3 -c '
import glob, setools
for file in max(glob.glob("/etc/selinux/default/policy/policy.*")), "/sys/fs/selinux/policy":
    policy = setools.SELinuxPolicy(file)
    print([str(p) for p in policy.portcons() if p.ports.low == 2222], policy.lookup_boolean("allow_ptrace").state)'
matchpathcon /srv/lab; getsebool allow_ptrace`

func TestUndoRestoresTheStoreAndTheLoadedPolicy(t *testing.T) {
	l := startLab(t, 0)
	l.Env = append(l.Env, "ANSIBLE_TIMEOUT=120", "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	before := l.MustExec(harness.VM, policyState)
	out, code := l.Run(runLimit, "volant", "playbook", "-i", l.Inventory(), l.File("policy.yml", policyPlay))
	l.Want(out, code, 0)
	if applied := l.MustExec(harness.VM, policyState); strings.Count(applied, "ssh_port_t") != 3 {
		t.Fatalf("expected the port in the store, the boot policy and the kernel, got:\n%s", applied)
	}

	out, code = l.Run(runLimit, "volant", "undo", "last")
	l.Want(out, code, 2, "selinux default") // the other effects of a command are unknown
	if after := l.MustExec(harness.VM, policyState); after != before {
		t.Errorf("got:\n%s\nwant the policy of before the run:\n%s\n%s", after, before, out)
	}
}

package vm

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

const (
	auditLog = "/var/log/audit/audit.log"
	runLimit = 10 * time.Minute
)

// bothPlaybooks returns the commands that run a playbook with ansible-core and with Volant.
func bothPlaybooks(l *harness.Lab) (core, volant []string) {
	l.Env = append(l.Env, "ANSIBLE_PIPELINING=1", "ANSIBLE_TIMEOUT=120")
	return []string{filepath.Join(harness.Reference(l.T), "bin", "ansible-playbook")}, []string{"volant", "playbook"}
}

// play runs a playbook of testdata, which must succeed, and returns the output.
func play(l *harness.Lab, command []string, inventory, playbook string, args ...string) string {
	l.T.Helper()
	file := filepath.Join(harness.Root(l.T), "e2e/vm/testdata", playbook)
	out, code := l.Run(runLimit, command[0], append(append(command[1:len(command):len(command)], "-i", inventory, file), args...)...)
	l.Want(out, code, 0)
	return out
}

// takeDenials empties the audit log and returns a record of each kind of denial that it had.
func takeDenials(l *harness.Lab) map[string]string {
	l.T.Helper()
	kind := regexp.MustCompile(`denied +(\{.*?\}) .*?(scontext=\S+ tcontext=\S+ tclass=\w+)`)
	denials := map[string]string{}
	const userManager = "journalctl -q -o cat _COMM=systemd _UID=$(id -u deploy)" // it cannot write to the audit log
	for line := range strings.Lines(l.MustExec(harness.VM, userManager+" && cat "+auditLog+" && : >"+auditLog)) {
		if m := kind.FindStringSubmatch(line); m != nil {
			denials[m[1]+m[2]] = line
		} else if strings.Contains(line, "SELINUX_ERR") {
			_, message, _ := strings.Cut(line, "): ")
			denials[message] = line
		}
	}
	return denials
}

// TestAgentCausesNoDenials also compares the contexts of tasks and of their files with ansible-core's.
func TestAgentCausesNoDenials(t *testing.T) {
	l := startLab(t, 0)
	core, volant := bothPlaybooks(l)
	inventories := []string{l.Inventory(), filepath.Join(l.Dir, "inventory-root.ini")}
	contexts := func(command []string) (lines []string) {
		for _, inventory := range inventories {
			lines = append(lines, regexp.MustCompile(`context: [^"]*`).FindAllString(play(l, command, inventory, "contexts.yml"), -1)...)
		}
		return lines
	}
	reboot := func() {
		out, code := l.Run(runLimit, "volant-lab", "reboot", "--dir", l.Dir, harness.VM)
		l.Want(out, code, 0)
	}

	l.MustExec(harness.VM, "loginctl enable-linger deploy") // for a user unit
	l.Exec(harness.VM, ": >"+auditLog+"; systemd-run --wait -p SELinuxContext=system_u:system_r:sshd_t:s0 /bin/true; systemctl reset-failed")
	if len(takeDenials(l)) == 0 {
		t.Fatal("expected the audit log to show that /bin/true cannot run as sshd_t")
	}
	want := contexts(core)
	if len(want) != 16 {
		t.Fatalf("expected 16 contexts from ansible-core, got %q", want)
	}
	reboot()
	expected := takeDenials(l)

	if diff := cmp.Diff(want, contexts(volant)); diff != "" {
		t.Errorf("contexts with new agents (-ansible-core +Volant):\n%s", diff)
	}
	const units = "find /sys/fs/cgroup -name volant-agent.service"
	if got := l.MustExec(harness.VM, units); len(strings.Fields(got)) != 2 {
		t.Fatalf("expected both agents in units, which they are not if systemctl takes 30 s; got %q", got)
	}
	l.MustExec(harness.VM, "restorecon -RF /var/lib/volant-agent /home/deploy/.local") // as a relabelling does
	reboot()
	l.Eventually(harness.VM, units+" | wc -l", "2")
	if diff := cmp.Diff(want, contexts(volant)); diff != "" {
		t.Errorf("contexts after a reboot (-ansible-core +Volant):\n%s", diff)
	}
	for _, inventory := range inventories {
		out, code := l.Run(runLimit, "volant", "agent", "uninstall", "-i", inventory, harness.VM)
		l.Want(out, code, 0, "removed")
	}
	for kind, record := range takeDenials(l) {
		if expected[kind] == "" {
			t.Errorf("a denial that ansible-core does not cause: %s", record)
		}
	}
}

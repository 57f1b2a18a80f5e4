package agent

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
)

const becomePlay = `
- hosts: all
  gather_facts: false
  tasks:
    - command: id
    - command: id
      become: true
    - command: id
      become: true
      become_user: daemon
`

func mustExec(t *testing.T, l *harness.Lab, host, cmd string) string {
	t.Helper()
	out, code := l.Exec(host, cmd)
	if code != 0 {
		t.Fatalf("%s on %s failed: %s", cmd, host, out)
	}
	return strings.TrimSpace(out)
}

// TestSharedHome mounts one home directory in two hosts that have the same machine ID.
func TestSharedHome(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "2")
	shared := filepath.Join(t.TempDir(), "deploy")
	harness.Must(t, os.Environ(), "cp", "-a", filepath.Join(l.Dir, "hosts/h1/root/home/deploy"), shared)
	for _, host := range []string{"h1", "h2"} {
		target := filepath.Join(l.Dir, "hosts", host, "root/home/deploy")
		if err := syscall.Mount(shared, target, "", syscall.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(target, syscall.MNT_DETACH) })
		mustExec(t, l, host, "echo 0123456789abcdef0123456789abcdef > /etc/machine-id")
		out, code := l.Run(3*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, host)
		l.Want(out, code, 0)
		mustExec(t, l, host, "mountpoint /home/deploy && "+enableLinger)
	}
	out, code := l.Playbook(becomePlay)
	l.Want(out, code, 0)
	const agents = "pgrep -af 'volant-agent.* [s]erve '"
	before := mustExec(t, l, "h1", agents)
	for _, host := range []string{"h1", "h2"} {
		mustExec(t, l, host, "runuser -u deploy -- env XDG_RUNTIME_DIR=/run/user/$(id -u deploy) sh -c 'systemctl --user daemon-reload; systemctl --user start default.target'")
		if got := mustExec(t, l, host, agents); strings.Contains(got, "\n") || !strings.Contains(got, "volant-agent-"+host+"-") || !strings.HasSuffix(got, "--unit user") {
			t.Errorf("expected one agent of %s in a unit, got %s", host, got)
		}
	}
	out, code = l.Run(time.Minute, "volant", "agent", "uninstall", "-i", l.Inventory(), "-l", "h2")
	l.Want(out, code, 0, "removed")
	mustExec(t, l, "h1", "hostname renamed")
	if err := os.RemoveAll(filepath.Join(l.Home, "state")); err != nil { // the next run logs in
		t.Fatal(err)
	}
	out, code = l.Playbook(becomePlay, "-l", "h1")
	l.Want(out, code, 0)
	if after := mustExec(t, l, "h1", agents); after != before {
		t.Errorf("expected the agent %s to keep serving h1, got %s", before, after)
	}
	out, code = l.Run(time.Minute, "volant", "agent", "uninstall", "-i", l.Inventory())
	l.Want(out, code, 0, "removed", "absent")
	if left := mustExec(t, l, "h2", "find /home/deploy -name '*volant*'"); left != "" {
		t.Errorf("expected no files, got %s", left)
	}
}

// TestAddressGone starts a unit with an address that the host does not have, as on a clone.
func TestAddressGone(t *testing.T) {
	l := harness.ParallelHost(t)
	const sockets = "ss -Hlunp | awk '/volant/ {print $4}' | cut -d: -f1"
	mustExec(t, l, "h1", enableLinger)
	out, code := l.Playbook(becomePlay)
	l.Want(out, code, 0)
	address := mustExec(t, l, "h1", sockets)
	mustExec(t, l, "h1", `echo '{"listen":"192.0.2.1"}' > /home/deploy/.local/share/volant-agent/serve.json; kill $(pgrep -f 'volant-agent.* [s]erve ')`)
	l.Eventually("h1", sockets, "192.0.2.1")
	out, code = l.Playbook(becomePlay)
	l.Want(out, code, 0)
	if got := mustExec(t, l, "h1", sockets); got != address {
		t.Errorf("expected the agent to listen on %s only, got %s", address, got)
	}
}

func TestTransientLeavesNoFiles(t *testing.T) {
	l := harness.ParallelHost(t)
	const files = "find /home /root /var/lib /var/tmp /tmp /dev/shm /usr/sbin -name '*volant*' -o -name .local | sort"
	transient := []string{"-e", "volant_agent=transient"}
	clean := mustExec(t, l, "h1", files)
	out, code := l.Playbook(becomePlay+"    - command: /bin/false\n", transient...)
	l.Want(out, code, 2, "ok=3")
	if got := mustExec(t, l, "h1", files); got != clean {
		t.Errorf("expected no files after a failed run, got %s", got)
	}

	out, code = l.Playbook(becomePlay+"    - {shell: '"+held+"; touch /tmp/done', async: 600, poll: 0, become: true}\n", transient...)
	l.Want(out, code, 0)
	releaseHeld(l)
	l.Eventually("h1", "ls /tmp/done; "+files, strings.TrimSpace("/tmp/done\n"+clean))

	// A shutdown sends SIGTERM to a job.
	out, code = l.Playbook(becomePlay+"    - {command: tail -f /dev/null, async: 600, poll: 0, become: true}\n", transient...)
	l.Want(out, code, 0)
	l.Eventually("h1", "pgrep -cx tail", "1")
	mustExec(t, l, "h1", "kill $(ps -o ppid= -C tail) $(pgrep -x tail)")
	l.Eventually("h1", files, clean)

	slow := l.File("slow.yml", becomePlay+"    - {command: sleep 60, become: true}\n")
	sleeping := func() bool { _, code := l.Exec("h1", "pgrep -x sleep"); return code == 0 }
	l.Interrupted(sleeping, append([]string{"playbook", "-i", l.Inventory(), slow}, transient...)...)
	l.Eventually("h1", files, clean)

	out, code = l.Playbook(becomePlay)
	l.Want(out, code, 0)
	resident := mustExec(t, l, "h1", files+"; pgrep -f 'volant-agent.* [s]erve '")
	out, code = l.Playbook(becomePlay, transient...)
	l.Want(out, code, 0)
	if got := mustExec(t, l, "h1", files+"; pgrep -f 'volant-agent.* [s]erve '"); got != resident {
		t.Errorf("expected the resident agent unchanged:\n%s\ngot:\n%s", resident, got)
	}
}

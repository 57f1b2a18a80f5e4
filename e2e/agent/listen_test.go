package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/jobenv"
	"volant/internal/testkit/testwait"
)

// manage runs a play that manages one file and has the host watch it.
func manage(l *harness.Lab, inventory, path string) {
	l.T.Helper()
	play := l.File("watched.yml", fmt.Sprintf("- {hosts: all, gather_facts: false, tasks: [{copy: {dest: %q, content: managed}}]}\n", path))
	out, code := l.RunEnv(append(slices.Clip(l.Env), jobenv.Watch+"=job"), time.Minute, "volant", "playbook", "-i", inventory, play)
	l.Want(out, code, 0)
}

func wantAgent(l *harness.Lab, state string) map[string]any {
	l.T.Helper()
	s := agentStates(l, "status")[0]
	if s["state"] != state {
		l.T.Fatalf("expected the agent to be %s, got %v", state, s)
	}
	return s
}

func TestListen(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for name, address := range map[string]string{"direct": "127.0.0.1", "through SSH": "none"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := harness.NewLab(t, "process", "1")
			l.File("group_vars/all.yml", "volant_agent_listen: "+address)
			others := l.File("others.ini", "here ansible_connection=local\nbrief volant_agent=transient\nbroken ansible_host='{{ missing }}'\n")
			listener := l.Listen("--scope=job", "-vv", "-i", l.Inventory(), "-i", others, "--playbook-dir", l.Home)
			listener.Problem("here", "no resident agent")
			listener.Problem("brief", "no resident agent")
			listener.Problem("broken", "'missing' is undefined")
			listener.Problem("h1", "no resident agent")
			wantAgent(l, "absent")

			path := filepath.Join(l.Home, "motd")
			manage(l, l.Inventory(), path)
			listener.Retry("h1")
			listener.Clean("h1")
			l.File("motd", "edited")
			if hint := listener.Drifted("h1"); len(hint.Changed) != 1 || hint.Changed[0].Name != path {
				t.Errorf("expected a change of %s, got %+v", path, hint)
			}
			manage(l, l.Inventory(), path)
			listener.Clean("h1")

			// The agent has no unit, so only the listener's login starts it again.
			pid := int(wantAgent(l, "running")["pid"].(float64))
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
			listener.Drifted("h1")

			agentStates(l, "uninstall")
			listener.Problem("h1", "no resident agent")
			wantAgent(l, "absent")
		})
	}
}

func TestListenerWithRevokedKey(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	manage(l, l.Inventory(), filepath.Join(l.Home, "motd"))
	listener := l.Listen("--scope=job", "-i", l.Inventory())
	listener.Clean("h1")
	agentStates(l, "keys", "--revoke", "all")
	out, code := l.Run(time.Minute, "volant-lab", "sshd", "stop", "--dir", l.Dir)
	l.Want(out, code, 0)
	listener.Problem("h1", "unreachable")
}

func TestListenerAndSystemd(t *testing.T) {
	l := harness.ParallelHost(t)
	root := filepath.Join(l.Dir, "inventory-root.ini")
	onHost := func(command string) {
		t.Helper()
		out, code := l.Exec("h1", command)
		l.Want(out, code, 0)
	}
	manage(l, root, "/etc/watched")
	listener := l.Listen("--scope=job", "-i", root)
	listener.Clean("h1")

	onHost("systemctl stop volant-agent")
	listener.Problem("h1", "its systemd service is stopped")
	onHost("! systemctl is-active volant-agent && echo edited > /etc/watched && systemctl start volant-agent")
	before := listener.Drifted("h1")

	onHost("systemctl stop volant-agent && rm /etc/watched")
	out, code := l.Run(2*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1")
	l.Want(out, code, 0)
	testwait.Within(t, 2*time.Minute, "a new hint after the reboot", func() bool { return listener.Drifted("h1").Serial != before.Serial })
}

package agent

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// killAtLogout makes a host kill a user's processes at logout.
const killAtLogout = `mkdir -p /etc/systemd/logind.conf.d && printf '[Login]\nKillUserProcesses=yes\nUserStopDelaySec=0\n' > /etc/systemd/logind.conf.d/harsh.conf && systemctl restart systemd-logind`

// enableLinger lets deploy's services run without a login, as loginctl would.
const enableLinger = `mkdir -p /var/lib/systemd/linger && touch /var/lib/systemd/linger/deploy`

// loggedOut waits until h1 has no login session.
func loggedOut(l *harness.Lab) {
	l.T.Helper()
	l.Eventually("h1", "systemctl list-units --no-legend 'session-*.scope'", "")
}

// forEachOwner runs a subtest for each kind of agent, with the inventory that installs it
// and the unit that its status shows.
func forEachOwner(t *testing.T, l *harness.Lab, test func(t *testing.T, l *harness.Lab, inventory string, unit any)) {
	for _, c := range []struct {
		name, inventory, before string
		unit                    any
	}{
		{"root's", "inventory-root.ini", "true", "system"},
		{"a user's, no unit", "inventory.ini", "true", nil},
		{"a user's, a unit", "inventory.ini", enableLinger, "user"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := *l
			l.T = t
			out, code := l.Exec("h1", c.before)
			l.Want(out, code, 0)
			test(t, &l, filepath.Join(l.Dir, c.inventory), c.unit)
		})
	}
}

// agentStates returns the hosts' states as volant agent reports them.
func agentStates(l *harness.Lab, action string, args ...string) []map[string]any {
	l.T.Helper()
	out, code := l.Run(time.Minute, "volant", append([]string{"agent", action, "--json", "-i", l.Inventory()}, args...)...)
	l.Want(out, code, 0)
	var states []map[string]any
	if err := json.Unmarshal([]byte(out[strings.Index(out, "["):]), &states); err != nil {
		l.T.Fatalf("%v in:\n%s", err, out)
	}
	return states
}

// TestLogout: if systemd would end the agent at logout, the login stays open for the run. A running
// command is not ended, and nothing runs twice.
func TestLogout(t *testing.T) {
	l := harness.ParallelHost(t)
	if out, code := l.Exec("h1", killAtLogout); code != 0 {
		t.Fatal(out)
	}
	for _, ssh := range []string{"native", "openssh"} {
		t.Run(ssh, func(t *testing.T) {
			out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> /tmp/ran-`+ssh+`; sleep 4; echo finished
      register: r
    - assert: {that: r.stdout == 'finished'}
    - shell: tr '\0' '\n' < /proc/self/cgroup; loginctl --no-legend list-sessions
`, "-e", "volant_ssh="+ssh)
			l.Want(out, code, 0, "failed=0", "unreachable=0")
			if n, _ := l.Exec("h1", "grep -c started /tmp/ran-"+ssh); strings.TrimSpace(n) != "1" {
				t.Errorf("the task ran %s times", n)
			}
			if ssh == "openssh" {
				return // its connection persists a minute, as ssh_args say
			}
			// The login ends with the run, and so does the agent.
			l.Eventually("h1", "pgrep -c ^volant-agent || true", "0")
		})
	}
}

// TestOverlappingRuns: with KillUserProcesses, the end of the run that started the agent does not
// end the task of another run.
func TestOverlappingRuns(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", strings.Replace(killAtLogout, "UserStopDelaySec=0", "UserStopDelaySec=60", 1))
	const newestAgent = "pgrep -n -f 'volant-agent.* [s]erve'"
	for _, listen := range []string{"", "none"} {
		// start begins a run, and returns a function that lets its task finish.
		start := func(name string) (finish func()) {
			file := "/tmp/" + name + listen
			var out string
			var code int
			var run sync.WaitGroup
			run.Go(func() { // adhoc has a timeout
				task := "echo started >>" + file + "; until [ -e " + file + ".end ]; do sleep 0.1; done"
				out, code = adhoc(l, "-e", "volant_agent_listen="+listen, "-m", "shell", "-a", task)
			})
			l.Eventually("h1", "cat "+file, "started")
			return func() {
				l.MustExec("h1", "touch "+file+".end")
				run.Wait()
				l.Want(out, code, 0)
				l.Eventually("h1", "grep -c started "+file, "1")
			}
		}
		finishFirst, finishSecond := start("first"), start("second")
		first := hostOutput(t, l, newestAgent)
		finishFirst()
		replaced(l, newestAgent, first)
		finishSecond()
		if listen != "none" {
			loggedOut(l)
		}
	}

	// Without UDP, the pool's login keeps the agent for the next run.
	sameAgent := testwait.Poll(testwait.Timeout, func() bool {
		before := hostOutput(t, l, newestAgent)
		l.Eventually("h1", "systemctl list-units --no-legend 'session-*.scope' | wc -l", "1")
		out, code := adhoc(l, "-e", "volant_agent_listen=none", "-m", "ping")
		l.Want(out, code, 0)
		return hostOutput(t, l, newestAgent) == before
	})
	if !sameAgent {
		t.Error("expected a run over the kept connection to use the running agent")
	}
}

// TestLingering: with lingering enabled, the agent is a user service. It survives logout, restarts
// of sshd and the network, and a reboot, and is reached without SSH.
func TestLingering(t *testing.T) {
	l := harness.ParallelHost(t)
	if out, code := l.Exec("h1", enableLinger+" && "+killAtLogout); code != 0 {
		t.Fatal(out)
	}
	ping := func() {
		t.Helper()
		out, code := l.Run(time.Minute, "volant", "adhoc", "-i", l.Inventory(), "-m", "ping", "all")
		l.Want(out, code, 0, "pong")
	}
	ping()
	state := agentStates(l, "status")[0]
	if state["state"] != "running" || state["unit"] != "user" {
		t.Fatalf("the agent is %v", state)
	}
	loggedOut(l)
	l.Exec("h1", "systemctl stop ssh.socket ssh")
	ping()
	for name, during := range map[string]string{
		"the network is restarted":     "systemctl restart systemd-networkd",
		"the interface goes and comes": "i=$(ip -o route get 10.77.0.1 2>/dev/null | sed 's/.* dev \\([^ ]*\\).*/\\1/'); i=${i:-host0}; ip link set $i down; until networkctl list $i | grep -qw off; do sleep 0.1; done; ip link set $i up; systemctl restart systemd-networkd",
	} {
		t.Run(name, func(t *testing.T) {
			mark := strings.ReplaceAll(name, " ", "-")
			l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> /tmp/`+mark+`; `+held+`; echo finished
      register: r
    - assert: {that: r.stdout == 'finished'}
`, func() {
				l.Eventually("h1", "grep -c started /tmp/"+mark, "1")
				if out, code := l.Exec("h1", during); code != 0 {
					t.Fatal(out)
				}
				releaseHeld(l)
			}, func(out string, code int) { l.Want(out, code, 0, "failed=0", "unreachable=0") })
			if n, _ := l.Exec("h1", "grep -c started /tmp/"+mark); strings.TrimSpace(n) != "1" {
				t.Errorf("the task ran %s times", n)
			}
		})
	}
	t.Run("reboot", func(t *testing.T) {
		if out, code := l.Run(2*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1"); code != 0 {
			t.Fatal(out)
		}
		l.Eventually("h1", "pgrep -c -u deploy ^volant-agent || true", "1")
		l.Exec("h1", "systemctl stop ssh.socket ssh")
		ping()
	})
}

// TestLingeringChanges: the agent gets a unit when lingering is enabled, and leaves it when
// lingering is disabled, because systemd would stop it during a task.
func TestLingeringChanges(t *testing.T) {
	l := harness.ParallelHost(t)
	wantUnit := func(action string, unit any) {
		t.Helper()
		if s := agentStates(l, action)[0]; s["state"] != "running" || s["unit"] != unit {
			t.Fatalf("expected a running agent with the unit %v, got %v", unit, s)
		}
	}
	wantRemedy := func(remedy string) {
		t.Helper()
		out, code := volantAgent(l, "doctor")
		l.Want(out, code, 0, "reboot   limited", remedy)
	}
	out, code := adhoc(l, "--become", "-a", "loginctl enable-linger deploy")
	l.Want(out, code, 0)
	wantRemedy("volant agent upgrade")
	wantUnit("upgrade", "user")

	out, code = adhoc(l, "--become", "-a", "loginctl disable-linger deploy")
	l.Want(out, code, 0)
	wantRemedy("enable-linger")
	out, code = adhoc(l, "-a", "cat /proc/self/cgroup")
	l.Want(out, code, 0, "/session-")
	wantUnit("status", nil)
}

// TestDetachedReboot: an agent without a unit is started again over SSH.
func TestDetachedReboot(t *testing.T) {
	l := harness.ParallelHost(t)
	for range 2 {
		out, code := l.Run(time.Minute, "volant", "adhoc", "-i", l.Inventory(), "-m", "ping", "all")
		l.Want(out, code, 0, "pong")
		if s := agentStates(l, "status")[0]; s["state"] != "running" || s["unit"] != nil {
			t.Fatalf("the agent is %v", s)
		}
		if out, code := l.Run(2*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1"); code != 0 {
			t.Fatal(out)
		}
	}
}

// TestUninstallLeavesNothing: after uninstall, a host has the files that it had before the
// installation, for any owner and become user.
func TestUninstallLeavesNothing(t *testing.T) {
	l := harness.ParallelHost(t)
	forEachOwner(t, l, func(t *testing.T, l *harness.Lab, inv string, unit any) {
		was, _ := l.Exec("h1", harness.ListFiles)
		out, code := l.Run(3*time.Minute, "volant", "playbook", "-i", inv, l.File("all.yml", `
- hosts: all
  tasks:
    - shell: "true"
    - copy: {content: x, dest: /tmp/x}
    - stat: {path: /tmp/x}
    - command: id -un
      become: true
      become_user: nobody
    - command: id -un
      become: true
    - debconf: {name: tzdata}
      ignore_errors: true
    - file: {path: /tmp/x, state: absent}
`))
		l.Want(out, code, 0, "unreachable=0")
		if s := agentStates(l, "status", "-i", inv)[0]; s["unit"] != unit {
			t.Errorf("expected the unit %v: %v", unit, s)
		}
		out, code = l.Run(time.Minute, "volant", "agent", "uninstall", "-i", inv)
		l.Want(out, code, 0, "removed")
		loggedOut(l)
		is, _ := l.Exec("h1", harness.ListFiles)
		before, after := strings.Split(was, "\n"), strings.Split(is, "\n")
		for _, line := range after {
			if !slices.Contains(before, line) && !strings.Contains(line, "/__pycache__") {
				t.Errorf("new: %s", line)
			}
		}
		for _, line := range before {
			if !slices.Contains(after, line) {
				t.Errorf("gone: %s", line)
			}
		}
		if out, _ := l.Exec("h1", "pgrep -al volant; systemctl list-units --all | grep -i volant; systemctl list-unit-files | grep -i volant"); strings.TrimSpace(out) != "" {
			t.Errorf("left: %s", out)
		}
	})
}

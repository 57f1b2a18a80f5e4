package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// TestAgentsOfThePreviousRelease expects that each real agent of the previous release is either
// replaced or refused, and that volant agent upgrade replaces the refused ones.
func TestAgentsOfThePreviousRelease(t *testing.T) {
	previous := harness.PreviousRelease(t)

	t.Run("over SSH", func(t *testing.T) { upgradeAgentsOverSSH(t, previous) })
	t.Run("during a task", func(t *testing.T) { upgradeAgentDuringTask(t, previous) })
	t.Run("during a killed run", func(t *testing.T) { upgradeAgentOfKilledRun(t, previous) })
	t.Run("outbound", func(t *testing.T) { upgradeOutboundAgent(t, previous) })
}

const (
	olderAgent = "The agent on this host (" + harness.PreviousVersion
	wasOlder   = "(was " + harness.PreviousVersion
)

func upgradeAgentsOverSSH(t *testing.T, previous string) {
	l := harness.NewLab(t, "process", "2")
	volant := func(args ...string) (string, int) {
		return l.Run(2*time.Minute, "volant", append(args, "-i", l.Inventory())...)
	}
	sshd := func(action string) {
		out, code := l.Run(time.Minute, "volant-lab", "sshd", action, "--dir", l.Dir, "h1")
		l.Want(out, code, 0)
	}
	out, code := l.With(previous).Playbook("- {hosts: all, gather_facts: false, tasks: [ping: ]}\n")
	l.Want(out, code, 0)

	ran := t.TempDir()
	play := "- {hosts: all, gather_facts: false, tasks: [command: 'touch " + ran + "/{{ inventory_hostname }}']}\n"
	sshd("stop")
	out, code = l.Playbook(play, "--limit", "h1")
	l.Want(out, code, 4, olderAgent, "because the attempt failed", "volant agent upgrade")
	if harness.Exists(ran + "/h1") {
		t.Error("expected no task to run on the older agent")
	}
	sshd("start")

	manual := l.File("manual.ini", "h2 volant_agent_upgrade=manual\n")
	out, code = l.Playbook(play, "-i", manual)
	l.Want(out, code, 4, olderAgent, "because agent_upgrade is manual", "volant agent upgrade")
	if files, _ := filepath.Glob(ran + "/*"); !slices.Equal(files, []string{ran + "/h1"}) {
		t.Errorf("expected the task to run only on h1, got %q:\n%s", files, out)
	}
	out, code = volant("agent", "status")
	l.Want(out, code, 0)
	if n := strings.Count(out, "older than the controller's"); n != 1 {
		t.Errorf("expected one older agent, got %d:\n%s", n, out)
	}
	out, code = volant("agent", "upgrade", "-i", manual)
	l.Want(out, code, 0, wasOlder)
	out, code = l.Playbook(play, "-i", manual)
	l.Want(out, code, 0)

	// The previous controller does not put its agent back.
	out, code = l.With(previous).Playbook(play)
	l.Want(out, code, 0)
	if out, code = volant("agent", "status"); code != 0 || strings.Contains(out, "older") {
		t.Errorf("expected only current agents, got exit code %d:\n%s", code, out)
	}
}

// heldPlay has a task that notes its start in the directory %[1]s, and then waits for the file
// release in that directory.
const heldPlay = `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >>%[1]s/starts; until test -e %[1]s/release; do sleep 0.1; done; echo finished
      register: held
    - {command: "true", failed_when: held.stdout != 'finished'}
`

func awaitHeldTask(l *harness.Lab) {
	l.T.Helper()
	testwait.Until(l.T, "the task to start", func() bool { return harness.Exists(filepath.Join(l.Home, "starts")) })
}

// wantOneStartAndACurrentAgent checks the end of heldPlay.
func wantOneStartAndACurrentAgent(l *harness.Lab) {
	l.T.Helper()
	if text, err := os.ReadFile(filepath.Join(l.Home, "starts")); err != nil || string(text) != "started\n" {
		l.T.Errorf("expected the task to start once, got %q, %v", text, err)
	}
	if out, code := l.Run(time.Minute, "volant", "agent", "status", "-i", l.Inventory()); code != 0 || strings.Contains(out, "older") {
		l.T.Errorf("expected a current agent, got exit code %d:\n%s", code, out)
	}
}

// upgradeAgentDuringTask expects a run of the previous release to continue with the new agent, as
// the runs of a server do that is upgraded.
func upgradeAgentDuringTask(t *testing.T, previous string) {
	l := harness.NewLab(t, "process", "1")
	l.With(previous).PlaybookBackground(t, fmt.Sprintf(heldPlay, l.Home), func() {
		awaitHeldTask(l)
		out, code := l.Run(2*time.Minute, "volant", "agent", "upgrade", "-i", l.Inventory())
		l.File("release", "")
		l.Want(out, code, 0, wasOlder)
	}, func(out string, code int) { l.Want(out, code, 0, "ok=2") })
	wantOneStartAndACurrentAgent(l)
}

// upgradeAgentOfKilledRun resumes a run that was killed during a task on the old agent.
func upgradeAgentOfKilledRun(t *testing.T, previous string) {
	l := harness.NewLab(t, "process", "1")
	play := l.File("held.yml", fmt.Sprintf(heldPlay, l.Home))
	killed := exec.CommandContext(t.Context(), filepath.Join(previous, "volant"), "playbook", "-i", l.Inventory(), play)
	killed.Env, killed.Dir = l.Env, l.Home
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	awaitHeldTask(l)
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait() // it reports the signal

	l.File("release", "")
	out, code := l.Run(2*time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 0, "ok=2")
	wantOneStartAndACurrentAgent(l)
}

// upgradeOutboundAgent upgrades a server, and then the agent that its previous release enrolled.
func upgradeOutboundAgent(t *testing.T, previous string) {
	l := harness.NewLab(t, "process", "1")
	settings := fmt.Sprintf("listen: 127.0.0.1:0\nrelay: {listen: '%s', address: '%[1]s'}\n", freeport.Address(t))
	data := filepath.Dir(l.File("data/server.yml", settings))
	serve := func(bin string) *harness.Server {
		cmd := exec.Command(filepath.Join(bin, "volant"), "serve", "--dir", data)
		cmd.Env = harness.ServerEnviron(l.Home)
		return harness.StartServer(t, cmd)
	}
	inventory := filepath.Join(data, "enrolled.yml")
	volant := func(args ...string) (string, int) {
		env := append(slices.Clip(l.Env), "VOLANT_STATE_DIR="+data)
		return l.RunEnv(env, 3*time.Minute, "volant", append(args, "-i", inventory)...)
	}

	server := serve(previous)
	out, code := l.With(previous).Run(time.Minute, "volant", "agent", "enroll", "--server-dir", data)
	l.Want(out, code, 0)
	download, _, found := strings.Cut(regexp.MustCompile(`(?m)^.*/enrol/.*$`).FindString(out), "| $sudo sh")
	if !found {
		t.Fatalf("expected an enrollment command, got:\n%s", out)
	}
	home := filepath.Join(t.TempDir(), "agent")
	t.Cleanup(func() {
		out, code := l.Run(time.Minute, "volant-agent", "uninstall", "--home", home)
		l.Want(out, code, 0)
	})
	out, code = l.Run(2*time.Minute, "/bin/sh", "-c", download+"| sh -s -- --home "+home)
	l.Want(out, code, 0)
	testwait.Until(t, "the host in the server's inventory", func() bool {
		text, _ := os.ReadFile(inventory) // it may not exist yet
		return strings.Contains(string(text), "volant_agent_key")
	})
	server.Stop(syscall.SIGTERM)

	serve(l.Bin)
	out, code = volant("adhoc", "all", "-m", "ping")
	l.Want(out, code, 4, olderAgent, "runs do not upgrade outbound agents", "volant agent upgrade")
	out, code = volant("agent", "status")
	l.Want(out, code, 0, "older than the controller's")
	out, code = volant("agent", "upgrade")
	l.Want(out, code, 0, wasOlder)
	out, code = volant("adhoc", "all", "-m", "ping")
	l.Want(out, code, 0, "pong")
}

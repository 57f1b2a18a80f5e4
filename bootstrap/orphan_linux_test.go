package bootstrap

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// startFakeAgent starts a process with the command line of an agent in dir/home.
func startFakeAgent(t *testing.T, dir string) {
	t.Helper()
	agent := exec.CommandContext(t.Context(), "/bin/sh", "-c", "read line", "serve", "--home", dir+"/home")
	agent.Args[0] = dir + "/home/bin/volant-agent"
	if _, err := agent.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = agent.Wait() })
}

func TestInaccessibleHomeIsNotTakenForDeleted(t *testing.T) {
	c, dir := shellHost(t, nil)
	home := dir + "/home"
	if err := os.Mkdir(home, 0o600); err != nil {
		t.Fatal(err)
	}
	if os.Getuid() == 0 { // root can enter any directory
		if err := os.Chown(home, 1, 1); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := c.Agent(t.Context(), "status"); !errors.Is(err, ErrNoAgent) || InaccessibleHome(out) != home {
		t.Errorf("status: got %q, %v; want ErrNoAgent and the home", out.Stdout, err)
	}

	startFakeAgent(t, dir)
	if err := c.Uninstall(t.Context(), nil); !errors.Is(err, ErrBlocked) {
		t.Errorf("uninstall: got %v, want ErrBlocked", err)
	}
	if _, err := c.Agent(t.Context(), "status"); err == nil || !strings.Contains(err.Error(), "running, but the login cannot access") {
		t.Errorf("status: got %v, want a running agent with an inaccessible home", err)
	}
}

func TestAgentWithADeletedHomeIsReportedAndStopped(t *testing.T) {
	c, dir := shellHost(t, nil)
	startFakeAgent(t, dir)

	if _, err := c.Agent(t.Context(), "status"); !errors.Is(err, ErrBlocked) {
		t.Errorf("status: got %v, want ErrBlocked", err)
	}
	if _, err := c.Agent(t.Context(), "enrol"); !errors.Is(err, ErrNoAgent) {
		t.Errorf("enrol: got %v, want ErrNoAgent", err)
	}
	if err := c.Uninstall(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Agent(t.Context(), "status"); !errors.Is(err, ErrNoAgent) {
		t.Errorf("status after the uninstall: got %v, want ErrNoAgent", err)
	}
}

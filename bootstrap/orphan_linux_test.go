package bootstrap

import (
	"errors"
	"os/exec"
	"testing"
)

func TestAgentWithADeletedHomeIsReportedAndStopped(t *testing.T) {
	c, dir := shellHost(t, nil)
	agent := exec.CommandContext(t.Context(), "/bin/sh", "-c", "read line", "serve", "--home", dir+"/home")
	agent.Args[0] = dir + "/home/bin/volant-agent"
	if _, err := agent.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = agent.Wait() })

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

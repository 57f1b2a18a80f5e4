package bootstrap

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOnlyJobsOfTheHomeAreCounted(t *testing.T) {
	home := t.TempDir()
	startAsAgent(t, home, "job")
	startAsAgent(t, home, "worker")
	startAsAgent(t, t.TempDir(), "job")

	cmd := exec.Command("sh", "-c", jobsScript)
	cmd.Env = append(os.Environ(), "h="+home)
	if out, err := cmd.Output(); err != nil || string(out) != "VOLANT-JOB\n" {
		t.Errorf("expected one job, got %q, %v", out, err)
	}
}

// startAsAgent starts a shell with the command line of an agent process. It ends with the test.
func startAsAgent(t *testing.T, home, action string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(home, action), []byte("read line\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", action)
	cmd.Args[0], cmd.Dir = filepath.Join(home, "bin/volant-agent-1"), home
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
}

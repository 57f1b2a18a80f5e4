package home

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// startLookalike starts a process with the command line of h's agent, in its own mount
// namespace. It runs setup first.
func startLookalike(t *testing.T, h Home, setup string) (pid int) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "serve"), []byte(setup+" && echo ready && read line"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := &exec.Cmd{
		Path: "/bin/sh", Args: []string{h.Path("bin") + "/volant-agent", "serve", string(h)}, Dir: dir,
		SysProcAttr: &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS},
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); errors.Is(err, os.ErrPermission) {
		t.Skip("needs root with permission to create a mount namespace")
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = in.Close(), cmd.Wait() })
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	return cmd.Process.Pid
}

// TestAgentsInContainersAreLeftAlone: a host sees the agents of its containers, whose homes have the same
// path as its own. Installing or removing its agent must not end them.
func TestAgentsInContainersAreLeftAlone(t *testing.T) {
	h := Home(filepath.Join(t.TempDir(), "home"))
	own := startLookalike(t, h, "true")
	startLookalike(t, h, `mount -t tmpfs none "${1%/*}" && mkdir "$1"`)
	for _, state := range []string{"without a home", "with a home"} {
		if list := h.processes(); len(list) != 1 || list[0].pid != own {
			t.Errorf("%s: %v, want only %d", state, list, own)
		}
		if err := os.MkdirAll(string(h), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

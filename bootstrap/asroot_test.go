package bootstrap

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/rootcopy"
	"volant/wire"
)

// shellHost is a local shell with these programs. Its agent home is dir/home.
func shellHost(t *testing.T, programs map[string]string) (c *Client, dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range programs {
		writeScript(t, filepath.Join(dir, name), text)
	}
	return dial(t, Options{Host: "h", Command: []string{"env", "PATH=" + dir + ":" + os.Getenv("PATH"), "VOLANT_AGENT_HOME=" + dir + "/home", "/bin/sh", "-c"}}), dir
}

func writeScript(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755)); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
}

func TestWritableRootCopyIsNotRun(t *testing.T) {
	c, dir := shellHost(t, map[string]string{"df": "echo tmpfs 100 90 10 90% /"})
	bases := rootcopy.Bases
	rootcopy.Bases = []string{dir}
	t.Cleanup(func() { rootcopy.Bases = bases })
	agent := fixedAgent("#!/bin/sh\n")
	bin, _ := agent.Open("")
	name := "volant-agent-" + short(bin)
	program := fmt.Sprintf("%s/volant-agent-%d/bin/%s", dir, os.Getuid(), name)
	writeScript(t, program, "touch "+dir+"/ran")
	err := errors.Join(os.Chmod(filepath.Dir(program), 0o777), os.MkdirAll(dir+"/home/bin", 0o700), //nolint:gosec // the case under test
		os.Symlink(program, dir+"/home/bin/"+name), os.Symlink(name, dir+"/home/bin/volant-agent"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Agent(t.Context(), "status"); !errors.Is(err, ErrBlocked) {
		t.Errorf("status: got %v, want ErrBlocked", err)
	}
	if _, err := c.EnsureAgent(t.Context(), agent, Enrolment{Controller: make([]byte, 32)}); err == nil || !strings.Contains(err.Error(), "users other than root") {
		t.Errorf("got %v, want the copy to be refused", err)
	}
	if _, err := os.Stat(dir + "/ran"); err == nil {
		t.Error("want the copy not to be run")
	}
}

func TestBlockedAgentIsReportedAndRemoved(t *testing.T) {
	c, dir := shellHost(t, map[string]string{"home/bin/volant-agent": ""})
	if err := os.Chmod(dir+"/home/bin/volant-agent", 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Agent(t.Context(), "status"); !errors.Is(err, ErrBlocked) {
		t.Errorf("got %v, want ErrBlocked", err)
	}
	err := c.Uninstall(t.Context(), nil)
	if _, left := os.Stat(dir + "/home"); err != nil || left == nil {
		t.Errorf("want the home to be removed, got %v", err)
	}
}

// A power failure can leave an empty file, which a shell runs successfully.
func TestEmptyProgramIsBlocked(t *testing.T) {
	c, dir := shellHost(t, map[string]string{"home/bin/volant-agent": ""})
	if err := os.Truncate(dir+"/home/bin/volant-agent", 0); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Agent(t.Context(), "status"); !errors.Is(err, ErrBlocked) {
		t.Errorf("got %v, want ErrBlocked", err)
	}
}

func TestBecomePasswordFailureIsNotLasting(t *testing.T) {
	c, _ := shellHost(t, map[string]string{"sudo": `while [ $# -gt 0 ] && [ "$1" != -p ]; do shift; done
[ $# -gt 0 ] || { echo "sudo: a password is required"; exit 1; }
while printf %s "$2" && read -r _; do echo "Sorry, try again."; done; exit 1`})
	for password, want := range map[string]string{"guess": "Incorrect sudo password", "": "Missing sudo password"} {
		_, err := c.asRoot(t.Context(), Enrolment{AsRoot: &wire.Become{Method: "sudo", Password: password}}, "true\n", nil)
		if f, ok := errors.AsType[*wire.Fault](err); !ok || f.Text != want || Lasting(err) != nil {
			t.Errorf("got %v, want the fault %q", err, want)
		}
	}
}

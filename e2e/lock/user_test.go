package lock

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

// user works in a checkout, and starts with an empty home directory and no ansible-core.
type user struct {
	dir, home, temp string
	program         string
	env             []string
}

func newUser(t *testing.T, dir string, env []string) *user {
	t.Helper()
	bin, err := harness.Binaries()
	check(t, err)
	python, err := filepath.EvalSymlinks(filepath.Join(harness.Reference(t), "bin/python3"))
	check(t, err)
	u := &user{dir: dir, home: t.TempDir(), temp: t.TempDir(), program: filepath.Join(bin, "volant")}
	u.env = append([]string{
		"HOME=" + u.home, "TMPDIR=" + u.temp, "PATH=" + filepath.Dir(python) + ":/usr/bin:/bin", "LC_ALL=C.UTF-8",
		"VOLANT_STATE_DIR=" + filepath.Join(u.home, "state"), "GOCOVERDIR=" + os.Getenv("GOCOVERDIR"),
	}, env...)
	return u
}

// clone returns a new user with a clone of the project.
func clone(t *testing.T, project *gittest.Remote, env []string) *user {
	t.Helper()
	dir := t.TempDir()
	project.Git("clone", "-q", ".", dir)
	return newUser(t, dir, env)
}

// process is a command of a user, in a process group of its own.
type process struct {
	cmd            *exec.Cmd
	stdout, stderr bytes.Buffer
}

func (u *user) start(t *testing.T, args ...string) *process {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	p := &process{cmd: exec.CommandContext(ctx, u.program, args...)}
	p.cmd.Dir, p.cmd.Env = u.dir, u.env
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.cmd.Cancel = func() error { return p.signal(syscall.SIGKILL) }
	check(t, p.cmd.Start())
	return p
}

func (p *process) signal(s syscall.Signal) error { return syscall.Kill(-p.cmd.Process.Pid, s) }

func (p *process) output() string { return p.stdout.String() + p.stderr.String() }

// wait checks the outcome of the command, and that its output has the words and no credentials.
func (p *process) wait(t *testing.T, succeeds bool, words ...string) *process {
	t.Helper()
	err := p.cmd.Wait()
	if strings.Contains(p.output(), secret) {
		t.Errorf("%v: expected no credentials in the output:\n%s", p.cmd.Args[1:], p.output())
	}
	if (err == nil) != succeeds {
		t.Fatalf("%v: expected success to be %t, got %v:\n%s", p.cmd.Args[1:], succeeds, p.cmd.ProcessState, p.output())
	}
	for _, word := range words {
		if !strings.Contains(p.output(), word) {
			t.Errorf("%v: expected %q in the output:\n%s", p.cmd.Args[1:], word, p.output())
		}
	}
	return p
}

// run runs a command that must succeed. Its arguments are separated by spaces.
func (u *user) run(t *testing.T, command string, words ...string) *process {
	t.Helper()
	return u.start(t, strings.Fields(command)...).wait(t, true, words...)
}

// refused runs a command that must fail before any task.
func (u *user) refused(t *testing.T, command string, words ...string) {
	t.Helper()
	p := u.start(t, strings.Fields(command)...).wait(t, false, words...)
	if strings.Contains(p.output(), "TASK [") {
		t.Errorf("%s: expected no task to run:\n%s", command, p.output())
	}
}

// wantVersions compares the versions that the tasks of report showed.
func (p *process) wantVersions(t *testing.T, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, match := range regexp.MustCompile(`"<(\S+)=(\S+)>"`).FindAllStringSubmatch(p.stdout.String(), -1) {
		got[match[1]] = match[2]
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("expected other versions to run (-want +got):\n%s\n%s", diff, p.output())
	}
}

func (u *user) read(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(u.dir, name))
	check(t, err)
	return string(data)
}

// edit changes a file of the checkout until the test ends.
func (u *user) edit(t *testing.T, name, text string) {
	t.Helper()
	original := u.read(t, name)
	write(t, u.dir, files{name: text})
	t.Cleanup(func() { write(t, u.dir, files{name: original}) })
}

// environments returns the directories of the user's environments.
func (u *user) environments(t *testing.T) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(u.home, ".cache/volant/environments/*/pyvenv.cfg"))
	check(t, err)
	for i, file := range found {
		found[i] = filepath.Dir(file)
	}
	return found
}

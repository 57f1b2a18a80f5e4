//go:build linux && !portable

package plugins

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

const warmFilters = `
import os, subprocess, sys, time
from ansible import constants
def view(_):
    with open('/proc/self/limits') as limits:
        return [os.getcwd(), sorted(os.environ.items()), constants.DEFAULT_FORKS, time.tzname, os.umask(0o22), limits.read(),
                sys.path, sys.argv, repr(sys.stdout), sys.stdout.line_buffering, sys.stdin.read(), subprocess.getoutput('ls /proc/self/fd')]
def parent(pid):
    with open('/proc/%d/stat' % pid) as stat:
        return int(stat.read().rpartition(')')[2].split()[1])
def in_foreground(_):
    with open('/dev/tty') as terminal:
        return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
class FilterModule:
    def filters(self):
        return dict(view=view, origin=lambda _: parent(os.getppid()), helper=lambda _: os.getppid(), in_foreground=in_foreground,
                    edition=lambda _: __import__('difflib').EDITION)
`

// warmRuns starts Helpers that share a state directory, like the commands of a user.
type warmRuns struct {
	t   *testing.T
	opt Options
}

func newWarmRuns(t *testing.T) *warmRuns {
	t.Helper()
	if status, _ := os.ReadFile("/proc/self/status"); !bytes.Contains(status, []byte("NoNewPrivs:\t0")) {
		t.Skip("a confined process uses no warm process")
	}
	base, _ := project(t)
	r := &warmRuns{t, base.opt}
	r.opt.CacheDir, r.opt.Warm = t.TempDir(), Warm{StateDir: t.TempDir(), Idle: time.Minute}
	r.write(r.opt.Dir+"/filter_plugins/warm.py", warmFilters)
	return r
}

func (r *warmRuns) write(path, text string) {
	r.t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

// start returns a Helper in dir with more variables.
func (r *warmRuns) start(dir string, variables ...string) *Helper {
	opt := r.opt
	opt.Dir, opt.Environ = dir, slices.Concat(opt.Environ, variables)
	h := New(opt)
	h.AddDir(r.opt.Dir)
	r.t.Cleanup(h.Close)
	return h
}

// pid returns the result of a filter as a process ID. "origin" gives the parent of the helper.
func (r *warmRuns) pid(h *Helper, filter string) int {
	r.t.Helper()
	pid, err := strconv.Atoi(inTask(r.t, h, "0 | "+filter))
	if err != nil {
		r.t.Fatal(err)
	}
	return pid
}

func awaitEnd(t *testing.T, description string, pid int) {
	t.Helper()
	testwait.Until(t, description+" to end", func() bool {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return err != nil || bytes.Contains(status, []byte("(zombie)"))
	})
}

func TestWarmHelperIsLikeANewOne(t *testing.T) {
	r := newWarmRuns(t)
	first := r.start(r.opt.Dir, "TOKEN=of-the-first-run", "ANSIBLE_FORKS=7")
	warm := r.pid(first, "origin")
	if warm == os.Getpid() {
		t.Fatal("expected a fork of a warm process")
	}
	first.Close()
	environ, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", warm))
	if dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", warm)); dir != "/" || bytes.Contains(environ, []byte("of-the-first-run")) {
		t.Errorf("expected the warm process to have nothing of the run, got %s and %q", dir, environ)
	}

	other := t.TempDir()
	r.write(other+"/ansible.cfg", "[defaults]\nforks = 123\n")
	second := r.start(other, "TZ=XYZ-3")
	got := inTask(t, second, "0 | view")
	if origin := r.pid(second, "origin"); origin != warm {
		t.Errorf("expected a fork of %d, got one of %d", warm, origin)
	}
	sockets, _ := filepath.Glob(r.opt.Warm.StateDir + "/pool*.sock")
	r.opt.Warm = Warm{}
	if want := inTask(t, r.start(other, "TZ=XYZ-3"), "0 | view"); got != want || !strings.Contains(got, "123") {
		t.Errorf("expected\n%s\ngot\n%s", want, got)
	}

	helper := r.pid(second, "helper")
	p := <-second.idle
	_ = p.os.Kill()
	awaitEnd(t, "the helper of a killed stand-in", helper)
	second.drop(p)
	second.Close()
	if len(sockets) != 1 || os.Remove(sockets[0]) != nil {
		t.Fatalf("expected one socket, got %q", sockets)
	}
	awaitEnd(t, "the warm process", warm)
}

func TestWarmProcessIsOnlyForEqualCommands(t *testing.T) {
	testneed.SystemTier(t)
	r := newWarmRuns(t)
	libraries := t.TempDir()
	r.opt.Environ = append(r.opt.Environ, "PYTHONPATH="+libraries, "PYTHONDONTWRITEBYTECODE=1")
	origin := func(edition string, variables ...string) int {
		t.Helper()
		h := r.start(r.opt.Dir, variables...)
		defer h.Close()
		if got := inTask(t, h, "0 | edition"); got != edition {
			t.Errorf("expected edition %s of the library, got %s", edition, got)
		}
		return r.pid(h, "origin")
	}
	r.write(libraries+"/difflib.py", "import os\nEDITION = int(os.environ.get('EDITION', 1))\n")
	first := origin("1")
	if got := origin("5", "EDITION=5"); got != os.Getpid() || first == got {
		t.Errorf("expected a new interpreter for a variable that an import reads, got a fork of %d", got)
	}

	before := syscall.Umask(0o027)
	masked := origin("1")
	syscall.Umask(before)
	if masked == first || origin("1") != first {
		t.Errorf("expected one warm process for each umask, got %d and %d", first, masked)
	}

	r.write(libraries+"/difflib.py", "import os\nEDITION = int(os.environ.get('EDITION', 2))\n")
	origin("2")
	awaitEnd(t, "the outdated process", first)

	r.opt.Warm.Idle = 2 * time.Second
	awaitEnd(t, "the idle process", origin("2"))

	r.write(libraries+"/sitecustomize.py", "import os\n")
	if got := origin("2"); got != os.Getpid() {
		t.Errorf("expected a new interpreter with startup code, got a fork of %d", got)
	}
}

func TestWarmHelperHasTheTerminal(t *testing.T) {
	if os.Getenv("IN_TERMINAL") == "" {
		testneed.SystemTier(t)
		python := newWarmRuns(t).opt.Python
		const inTerminal = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"
		cmd := exec.CommandContext(t.Context(), python, "-c", inTerminal, os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "IN_TERMINAL=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v:\n%s", err, out)
		}
		return
	}
	r := newWarmRuns(t)
	for range 2 {
		h := r.start(r.opt.Dir)
		if got := inTask(t, h, "0 | in_foreground"); got != "True" || r.pid(h, "origin") == os.Getpid() {
			t.Errorf("expected a fork of a warm process in the terminal's foreground, got %s", got)
		}
	}
}

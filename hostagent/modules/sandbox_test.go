package modules

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/internal/py/value"
)

// sandboxed are the directories of the machine that cases may change: in a
// mount namespace of its own, each lies under an overlay that a case throws away.
var sandboxed = []string{"/etc", "/var", "/home", "/srv", "/opt", "/usr/local"}

// sandbox is the throw-away state of the machine. It covers the whole process, so tests of
// this package must not run in parallel.
type sandbox struct {
	dirs   []string // that cases may change
	layers string   // a tmpfs with the layers of each
}

// newSandbox makes a sandbox of sandboxed and more directories.
func newSandbox(t *testing.T, more ...string) *sandbox {
	t.Helper()
	if errNoSandbox != nil {
		t.Skipf("changes the system: %v", errNoSandbox)
	}
	s := &sandbox{layers: t.TempDir()}
	tmpfs(t, s.layers)
	for _, dir := range append(more, sandboxed...) {
		if isDir(dir) {
			must(t, os.Mkdir(s.base(dir), 0o755))
			mounted(t, dir, s.mount(dir))
			s.dirs = append(s.dirs, dir)
		}
	}
	return s
}

// upper holds the changes that a case made to dir.
func (s *sandbox) upper(dir string) string {
	return filepath.Join(s.layers, strings.ReplaceAll(dir, "/", "_"))
}

// base holds the changes to dir that every case starts from.
func (s *sandbox) base(dir string) string { return s.upper(dir) + ".base" }

func (s *sandbox) mount(dir string) error { return overlay(dir, s.base(dir)+":"+dir, s.upper(dir)) }

// remount replaces the overlay on dir, and calls between while there is none. It panics on
// failure, because later cases would change the machine's own directory.
func (s *sandbox) remount(dir string, between func() error) {
	if err := errors.Join(syscall.Unmount(dir, syscall.MNT_DETACH), between(), s.mount(dir)); err != nil {
		panic(fmt.Errorf("failed to replace the overlay on %s: %w", dir, err))
	}
}

// fresh undoes the changes of a case. Unchanged directories stay mounted: a new /etc can
// restart the Python server.
func (s *sandbox) fresh(t *testing.T) {
	t.Helper()
	for _, dir := range s.dirs {
		changes, err := os.ReadDir(s.upper(dir))
		must(t, err)
		if len(changes) > 0 {
			s.remount(dir, func() error { return os.RemoveAll(s.upper(dir)) })
		}
	}
}

// start runs a script once; every case then starts from the system that it leaves.
func (s *sandbox) start(t *testing.T, script string) {
	t.Helper()
	shell(script)(t, t.TempDir())
	for _, dir := range s.dirs {
		s.remount(dir, func() error { return syscall.Rename(s.upper(dir), s.base(dir)) })
	}
}

// overlay mounts an overlay of lower on dir that keeps all changes in upper.
func overlay(dir, lower, upper string) error {
	work := upper + ".work"
	if err := errors.Join(os.RemoveAll(work), os.Mkdir(work, 0o755), os.Mkdir(upper, 0o755)); err != nil {
		return err
	}
	return syscall.Mount("overlay", dir, "overlay", 0, "index=off,lowerdir="+lower+",upperdir="+upper+",workdir="+work)
}

// tmpfs covers dir with an empty file system until the test ends.
func tmpfs(t *testing.T, dir string) {
	t.Helper()
	mounted(t, dir, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"))
}

// mounted checks the result of a mount on dir, and unmounts it when the test ends.
func mounted(t *testing.T, dir string, err error) {
	t.Helper()
	if errors.Is(err, syscall.ENODEV) {
		t.Skip("needs a kernel with overlayfs and tmpfs")
	}
	must(t, err)
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// state lists what has changed since the last call of fresh.
func (s *sandbox) state(t *testing.T) []string {
	t.Helper()
	var out []string
	for _, dir := range s.dirs {
		up := s.upper(dir)
		err := filepath.WalkDir(up, func(path string, e os.DirEntry, err error) error {
			if err != nil || path == up {
				return ignoreMissing(err)
			}
			line, err := sandboxLine(dir+strings.TrimPrefix(path, up), path)
			if line != "" {
				out = append(out, line)
			}
			return err
		})
		must(t, err)
	}
	sort.Strings(out)
	return out
}

// ignoredState are files that no two runs leave alike.
var ignoredState = regexp.MustCompile(`^/var/(log|cache|tmp|lib/rpm|lib/dnf)(/|$)|^/var/lib$|^/etc/\.pwd\.lock|^/etc/ld\.so\.cache`)

func sandboxLine(name, path string) (string, error) {
	if ignoredState.MatchString(name) {
		return "", nil
	}
	name = volatileText.ReplaceAllString(name, ".PID.TIME~")
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil {
		return "", err
	}
	line := fmt.Sprintf("%s %o %d:%d", name, st.Mode, st.Uid, st.Gid)
	switch st.Mode & syscall.S_IFMT {
	case syscall.S_IFCHR:
		return name + " is gone", nil
	case syscall.S_IFDIR:
		return line, nil
	case syscall.S_IFLNK:
		to, err := os.Readlink(path)
		return line + " -> " + to, err
	}
	b, err := os.ReadFile(path)
	text := volatileDate.ReplaceAllString(string(b), "DATE")
	if name == "/etc/shadow" { // on one side of midnight or the other
		text = shadowChanged.ReplaceAllStringFunc(text, func(field string) string {
			today := time.Now().Unix() / 86400
			if n, _ := strconv.ParseInt(strings.Trim(field, ":"), 10, 64); n == today || n == today-1 {
				return ":TODAY:"
			}
			return field
		})
	}
	if strings.HasPrefix(name, "/var/spool/cron") {
		text = cronStamp.ReplaceAllString(text, "# (NAME installed on DATE)")
	}
	return line + " " + value.Repr(text), err
}

var (
	volatileDate  = regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`)
	shadowChanged = regexp.MustCompile(`:\d{5,}:`)
	cronStamp     = regexp.MustCompile(`# \(.*installed on .*\)`)
)

// systemWide is a differ whose cases change the machine, in a sandbox.
func systemWide(t *testing.T, more ...string) *differ {
	t.Helper()
	box := newSandbox(t, more...)
	d := newDiffer(t)
	d.box = box
	return d
}

// shell is a setup: a script run in the case's directory.
func shell(script string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		cmd := exec.Command("/bin/sh", "-ec", script)
		cmd.Dir = dir
		cmd.WaitDelay = 10 * time.Second
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
}

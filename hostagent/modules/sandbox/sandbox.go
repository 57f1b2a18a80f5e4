// Package sandbox isolates the tests of native modules from the machine, with private namespaces
// and overlays that each case discards. Only tests import it.
package sandbox

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/hostagent/selinux"
)

// sandboxed are the directories of the machine that cases may change: in a
// mount namespace of its own, each lies under an overlay that a case throws away.
var sandboxed = []string{"/etc", "/var", "/home", "/srv", "/opt", "/usr/local"}

// Sandbox is the throw-away state of the machine. It covers the whole process, so tests of
// this package must not run in parallel.
type Sandbox struct {
	Dirs   []string // that cases may change
	layers string   // a tmpfs with the layers of each
}

// New makes a sandbox of sandboxed and more directories.
func New(t *testing.T, more ...string) *Sandbox {
	t.Helper()
	if ErrUnavailable != nil {
		t.Skipf("changes the system: %v", ErrUnavailable)
	}
	s := &Sandbox{layers: t.TempDir()}
	Tmpfs(t, s.layers)
	for _, dir := range append(more, sandboxed...) {
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			must(t, os.Mkdir(s.base(dir), 0o755))
			Mounted(t, dir, s.mount(dir))
			s.Dirs = append(s.Dirs, dir)
		}
	}
	return s
}

// Upper holds the changes that a case made to dir.
func (s *Sandbox) Upper(dir string) string {
	return filepath.Join(s.layers, strings.ReplaceAll(dir, "/", "_"))
}

// base holds the changes to dir that every case starts from.
func (s *Sandbox) base(dir string) string { return s.Upper(dir) + ".base" }

func (s *Sandbox) mount(dir string) error { return Overlay(dir, s.base(dir)+":"+dir, s.Upper(dir)) }

// remount replaces the overlay on dir, and calls between while there is none. It panics on
// failure, because later cases would change the machine's own directory.
func (s *Sandbox) remount(dir string, between func() error) {
	if err := errors.Join(syscall.Unmount(dir, syscall.MNT_DETACH), between(), s.mount(dir)); err != nil {
		panic(fmt.Errorf("failed to replace the overlay on %s: %w", dir, err))
	}
}

// Fresh undoes the changes of a case. Unchanged directories stay mounted: a new /etc can
// restart the Python server.
func (s *Sandbox) Fresh(t *testing.T) {
	t.Helper()
	for _, dir := range s.Dirs {
		changes, err := os.ReadDir(s.Upper(dir))
		must(t, err)
		if len(changes) > 0 {
			s.remount(dir, func() error { return os.RemoveAll(s.Upper(dir)) })
		}
	}
}

// Start runs a script once; every case then starts from the system that it leaves.
func (s *Sandbox) Start(t *testing.T, script string) {
	t.Helper()
	Shell(script)(t, t.TempDir())
	for _, dir := range s.Dirs {
		s.remount(dir, func() error { return syscall.Rename(s.Upper(dir), s.base(dir)) })
	}
}

// Overlay mounts an overlay of lower on dir that keeps all changes in upper.
func Overlay(dir, lower, upper string) error {
	work := upper + ".work"
	if err := errors.Join(os.RemoveAll(work), os.Mkdir(work, 0o755), os.Mkdir(upper, 0o755)); err != nil {
		return err
	}
	if selinux.Enabled() { // dir takes the label of upper, and confined programs must still enter it
		label, err := selinux.Label(dir)
		if err = errors.Join(err, selinux.SetLabel(upper, label)); err != nil {
			return err
		}
	}
	return syscall.Mount("overlay", dir, "overlay", 0, "index=off,lowerdir="+lower+",upperdir="+upper+",workdir="+work)
}

// Tmpfs covers dir with an empty file system until the test ends.
func Tmpfs(t *testing.T, dir string) {
	t.Helper()
	Mounted(t, dir, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"))
}

// Mounted checks the result of a mount on dir, and unmounts it when the test ends.
func Mounted(t *testing.T, dir string, err error) {
	t.Helper()
	if errors.Is(err, syscall.ENODEV) {
		t.Skip("needs a kernel with overlayfs and tmpfs")
	}
	must(t, err)
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// Shell is a setup: a script run in the case's directory.
func Shell(script string) func(*testing.T, string) {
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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

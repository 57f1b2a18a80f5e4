package home

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLoginEnvironmentChanges expects the next run to log in again after a login file changes, and a run in
// progress to continue.
func TestLoginEnvironmentChanges(t *testing.T) {
	h, g := openGate(t)
	home := t.TempDir()
	key, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	login := func() {
		t.Helper()
		if err := h.saveLogin(Login{Home: home}); err != nil {
			t.Fatal(err)
		}
		if err := h.Grant(Controller{Key: key, Login: h.currentAccess("", 0)}, 0); err != nil {
			t.Fatal(err)
		}
	}
	login()
	if err := g.Allow(key); err != nil {
		t.Fatal(err)
	}
	rc := filepath.Join(home, ".bashrc")
	for _, change := range []func() error{
		func() error { return os.WriteFile(rc, []byte("export PATH=/opt/bin:$PATH\n"), 0o600) },
		func() error { return os.Remove(rc) },
	} {
		if err := change(); err != nil {
			t.Fatal(err)
		}
		if err := g.Allow(key); err == nil || !strings.Contains(err.Error(), "environment") {
			t.Errorf("after a change: %v", err)
		}
		login()
		if err := g.Allow(key); err != nil {
			t.Errorf("after another login: %v", err)
		}
	}
}

// TestProcessGroupsComeFromTheKernel checks that the groups of an agent's process are read from the kernel and compared
// with those of a login.
func TestProcessGroupsComeFromTheKernel(t *testing.T) {
	groups, err := os.Getgroups()
	if err != nil {
		t.Fatal(err)
	}
	if !hasGroups(os.Getpid(), groups) {
		t.Errorf("this process has not its own groups %v", groups)
	}
	if hasGroups(os.Getpid(), append(groups, 4711)) {
		t.Error("this process has a group that it never got")
	}
}

// TestChangeSeenOnceClockIsRight: a host changes after a login, and then boots with a clock
// that is behind.
func TestChangeSeenOnceClockIsRight(t *testing.T) {
	h, _ := openGate(t)
	home := t.TempDir()
	if err := h.saveLogin(Login{Home: home}); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(h.Path("login.json"), time.Time{}, time.Now().Add(-time.Second)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(home, ".bashrc"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var w loginWatch
	synctest.Test(t, func(*testing.T) { w.changed(h) }) // its clock begins in 2000
	if !w.changed(h) {
		t.Error("the change was missed")
	}
}

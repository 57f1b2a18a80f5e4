// Package accounts keeps tests that add users to the machine apart from those that count
// workers. An agent replaces its workers when /etc/passwd changes, and packages are tested in
// parallel.
package accounts

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// Freeze keeps other tests from changing users until t ends.
func Freeze(t testing.TB) {
	t.Helper()
	t.Cleanup(lock(t, syscall.LOCK_SH))
}

// Change runs a command that changes users, and returns its output.
func Change(t testing.TB, cmd *exec.Cmd) ([]byte, error) {
	t.Helper()
	defer lock(t, syscall.LOCK_EX)()
	return cmd.CombinedOutput()
}

func lock(t testing.TB, how int) (unlock func()) {
	t.Helper()
	dir, err := os.Open("/etc")
	if err != nil {
		t.Fatal(err)
	}
	for err = syscall.EINTR; errors.Is(err, syscall.EINTR); {
		err = syscall.Flock(int(dir.Fd()), how)
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() { _ = dir.Close() }
}

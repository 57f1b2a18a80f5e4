package home

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestPackageTaskPreventsUninstall(t *testing.T) {
	lock, err := os.Create(filepath.Join(t.TempDir(), ".rpm.lock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lock.Close() })
	tasks := []process{{pid: os.Getpid()}}
	if err := checkPackageTasks(tasks, lock.Name()); err != nil {
		t.Errorf("expected no error without a transaction, got %v", err)
	}

	if err := syscall.FcntlFlock(lock.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}); err != nil {
		t.Fatal(err)
	}
	if checkPackageTasks(tasks, lock.Name()) == nil {
		t.Error("expected an error during a task's transaction")
	}
	if err := checkPackageTasks(nil, lock.Name()); err != nil {
		t.Errorf("expected no error for a transaction outside the agent, got %v", err)
	}
}

package executor

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"volant/controller/server/work/core"
)

// hasProcessAs calls HasProcess on a thread of a user, with /proc as under ProtectProc=noaccess.
func hasProcessAs(t *testing.T, id uintptr) (found bool) {
	t.Helper()
	done := make(chan error)
	go func() { // the thread stays locked, so it ends with the goroutine
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() { // the main thread never ends
			defer runtime.UnlockOSThread()
			found = hasProcessAs(t, id)
			done <- nil
			return
		}
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
		}
		if err == nil {
			err = unix.Mount("proc", "/proc", "proc", 0, "hidepid=noaccess")
		}
		for _, call := range [][2]uintptr{{unix.SYS_SETGROUPS, 0}, {unix.SYS_SETRESGID, id}, {unix.SYS_SETRESUID, id}} {
			if _, _, errno := unix.RawSyscall(call[0], call[1], call[1], call[1]); errno != 0 {
				err = errors.Join(err, errno)
			}
		}
		found = Linux{&core.Env{Program: "/no/such/volant"}}.HasProcess(1)
		done <- err
	}()
	if err := <-done; err != nil {
		t.Errorf("hiding processes: %v", err)
	}
	return found
}

func TestAHiddenProcessOfTheServersUserMayBeARun(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const user = 54321
	run := exec.CommandContext(t.Context(), "sleep", "60") // another group hides it from its user, as volant hides itself
	run.Dir, run.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user + 1}}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = run.Wait() }) // the context has killed it
	if !hasProcessAs(t, user) {
		t.Error("expected a hidden process of the server's user to count")
	}
	if hasProcessAs(t, user+2) {
		t.Error("expected the hidden processes of other users not to count")
	}
}

package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// isolatedVariable is set once the test binary runs in namespaces of its own.
const isolatedVariable = "VOLANT_TEST_CHILD"

// ErrUnavailable is the reason why tests cannot use a sandbox, or nil if they can.
var ErrUnavailable error

// isolate executes the test binary again in new mount, UTS, IPC and network namespaces. Where
// that is not permitted, it sets ErrUnavailable.
func isolate() error {
	if os.Getenv(isolatedVariable) != "" {
		return nil
	}
	if os.Getuid() != 0 {
		ErrUnavailable = errors.New("the sandbox needs root")
		return nil
	}
	// unshare changes only this thread; exec makes it the whole process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC | unix.CLONE_NEWNET)
	if errors.Is(err, unix.EPERM) {
		ErrUnavailable = errors.New("the sandbox needs a root user that may create namespaces")
		return nil
	}
	if err != nil {
		return err
	}
	if err := errors.Join(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""), loopbackUp()); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(self, os.Args, append(os.Environ(), isolatedVariable+"=1"))
}

func loopbackUp() error {
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP)
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	return errors.Join(unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request), unix.Close(fd))
}

// Run runs the tests with an empty home directory and, as root, in private namespaces.
// It calls the cleanup functions after them, and returns the exit code.
func Run(m *testing.M, cleanup ...func()) int {
	home, err := "", isolate()
	if err == nil {
		home, err = os.MkdirTemp("", "volant-home-")
	}
	if err = errors.Join(err, os.Setenv("HOME", home), os.Unsetenv("XDG_CONFIG_HOME"), os.Unsetenv("XDG_CACHE_HOME")); err != nil {
		fmt.Fprintln(os.Stderr, "failed to isolate the tests:", err)
		return 1
	}
	code := m.Run()
	for _, f := range cleanup {
		f()
	}
	_ = os.RemoveAll(home)
	return code
}

package unixsock

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestOwnPeer: the local socket is for its user and root alone, whoever
// could reach it.
func TestOwnPeer(t *testing.T) {
	dir, err := os.MkdirTemp("", "peer") //nolint:usetesting // other users cannot reach a directory of t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the test is over
	path := filepath.Join(dir, "s")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() //nolint:errcheck // the test is over
	_ = l.SetDeadline(time.Now().Add(time.Minute))
	for _, p := range []string{dir, path} {
		if err := os.Chmod(p, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	for name, uid := range map[string]int{"same user": os.Getuid(), "other user": 65534} {
		t.Run(name, func(t *testing.T) {
			want := name == "same user"
			if !want && os.Getuid() != 0 {
				t.Skip("needs root to connect as another user")
			}
			failed := make(chan error, 1)
			go func() { failed <- connectAs(uid, path) }()
			c, err := l.AcceptUnix()
			if err != nil {
				t.Fatal(err)
			}
			if got := ownPeer(c); got != want {
				t.Errorf("user %d: %v", uid, got)
			}
			_ = c.Close()
			if err := <-failed; err != nil {
				t.Error(err)
			}
		})
	}
}

// connectAs connects as another user. The thread that became him ends with the
// goroutine.
func connectAs(uid int, path string) error {
	runtime.LockOSThread() // for good
	if uid != os.Getuid() {
		if _, _, e := unix.RawSyscall(unix.SYS_SETRESUID, uintptr(uid), uintptr(uid), uintptr(uid)); e != 0 {
			return fmt.Errorf("becoming %d: %w", uid, e)
		}
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd) //nolint:errcheck // the test is over
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: path}); err != nil {
		return err
	}
	var b [1]byte
	_, _ = unix.Read(fd, b[:]) // until it is closed
	return nil
}

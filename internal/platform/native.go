//go:build linux && !portable

package platform

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Portable reports whether this build lacks the built-in agent and the server.
const Portable = false

// OpenFiles is the directory that lists the descriptors of this process.
const OpenFiles = "/proc/self/fd"

// Allocate reserves disk space for a range of a file without changing its size.
func Allocate(f *os.File, offset, size int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, offset, size)
}

// SyncFileSystem writes all changes of the file system that has a file to the disk.
func SyncFileSystem(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

// SyncData writes the content of a file to the disk.
func SyncData(f *os.File) error { return unix.Fdatasync(int(f.Fd())) }

// RenameNew renames a file unless the new name exists.
func RenameNew(from, to string) error {
	return unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
}

// CreateUnnamed creates a file in dir that has no name until it is linked from OpenFiles.
func CreateUnnamed(dir string, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, mode) //nolint:gosec // the caller's directory
}

// ShortPath calls use with a short path that leads to the same place as path.
func ShortPath(path string, use func(short string) error) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // nothing was written
	return use(filepath.Join(OpenFiles, fmt.Sprint(dir.Fd()), filepath.Base(path)))
}

// Readable waits until a terminal has input, and reports whether it has.
func Readable(fd int, limit time.Duration) (bool, error) {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(limit/time.Millisecond)) //nolint:gosec // a descriptor fits
	return n > 0, err
}

// CloseAllOnExec marks every descriptor above standard error as closed on exec.
func CloseAllOnExec() error { return unix.CloseRange(3, 1<<31-1, unix.CLOSE_RANGE_CLOEXEC) }

// ForbidDumps turns off core dumps and debugging of this process, but not of its children.
func ForbidDumps() {
	_ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) // cannot fail with this value
}

// KillWithParent returns the attributes of a process that is killed when this one ends.
func KillWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// GrowReceiveBuffer asks for a receive buffer of want bytes and returns its size, or 0 if that
// is unknown. The kernel doubles what it is asked for; root may exceed the system's limit.
func GrowReceiveBuffer(fd, want int) int {
	if n, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF); err == nil && n/2 < want {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, want) // only root may
	}
	n, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
	if err != nil {
		return 0
	}
	return n / 2
}

// RelaxTimers lets the timers of this process and its children expire up to a millisecond late.
// Go's monitor thread otherwise wakes every 70 µs in a process that makes many system calls.
func RelaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(time.Millisecond), 0) // without it, only slower
}

//go:build !linux || portable

package platform

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Portable reports whether this build lacks the built-in agent and the server.
const Portable = true

// OpenFiles is the directory that lists the descriptors of this process.
const OpenFiles = "/dev/fd"

// Allocate is not supported.
func Allocate(*os.File, int64, int64) error { return errors.ErrUnsupported }

// SyncFileSystem writes all changes of the file system that has a file to the disk.
func SyncFileSystem(*os.File) error {
	syscall.Sync() //nolint:errcheck // it has a result only on macOS, and never fails
	return nil
}

// SyncData writes the content of a file to the disk.
func SyncData(f *os.File) error { return f.Sync() }

// RenameNew is not supported.
func RenameNew(_, _ string) error { return unix.ENOSYS }

// CreateUnnamed is not supported.
func CreateUnnamed(string, fs.FileMode) (*os.File, error) { return nil, errors.ErrUnsupported }

// ShortPath calls use with a short path that leads to the same place as path.
func ShortPath(path string, use func(short string) error) error {
	dir, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return err
	}
	private, err := os.MkdirTemp("/tmp", "volant-") // TMPDIR is long on macOS
	if err != nil {
		return err
	}
	defer os.RemoveAll(private) //nolint:errcheck // it holds one link
	link := filepath.Join(private, "d")
	if err := os.Symlink(dir, link); err != nil {
		return err
	}
	return use(filepath.Join(link, filepath.Base(path)))
}

// Readable waits until a terminal has input, and reports whether it has. poll(2) of macOS does
// not support devices.
func Readable(fd int, limit time.Duration) (bool, error) {
	if fd >= unix.FD_SETSIZE {
		return false, unix.EINVAL
	}
	var set unix.FdSet
	set.Set(fd)
	timeout := unix.NsecToTimeval(limit.Nanoseconds())
	n, err := unix.Select(fd+1, &set, nil, nil, &timeout)
	return n > 0, err
}

// CloseAllOnExec is not supported.
func CloseAllOnExec() error { return errors.ErrUnsupported }

// ForbidDumps does nothing. By default, macOS writes no core dumps and asks before it admits a debugger.
func ForbidDumps() {}

// KillWithParent returns no attributes, since only Linux has such a signal.
func KillWithParent() *syscall.SysProcAttr { return nil }

// GrowReceiveBuffer leaves the buffer as it is and returns 0 for an unknown size.
func GrowReceiveBuffer(_, _ int) int { return 0 }

// RelaxTimers does nothing.
func RelaxTimers() {}

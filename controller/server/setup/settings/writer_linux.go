package settings

import (
	"errors"

	"golang.org/x/sys/unix"
)

// hasWriter reports whether a process has a file open for writing: Linux then refuses a read lease.
// It answers only the file's owner and root.
func hasWriter(path string) bool {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd) //nolint:errcheck // only read
	if _, err = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_RDLCK); err == nil {
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK) // closing also ends it
	}
	return errors.Is(err, unix.EAGAIN)
}

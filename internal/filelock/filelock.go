// Package filelock locks files and directories with flock, and reports whether a process is working on a
// file. That process holds an exclusive lock. Others find out by taking a shared lock and releasing it at once.
package filelock

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// probeTimeout is the longest that Hold waits for callers of Held.
const probeTimeout = 5 * time.Second

// File is an open file or directory, such as an *os.File. Errors of flock are returned unwrapped.
type File interface{ Fd() uintptr }

// Lock waits for an exclusive lock on f.
func Lock(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX) }

// TryLock takes an exclusive lock on f, or fails with unix.EWOULDBLOCK if there is any other lock.
func TryLock(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// LockShared waits for a shared lock on f.
func LockShared(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_SH) }

// TryLockShared takes a shared lock on f, or fails with unix.EWOULDBLOCK if there is an exclusive
// lock.
func TryLockShared(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) }

// Unlock releases the lock on f. Closing f does so only once no child process shares the file.
func Unlock(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// Hold locks f until it is closed. It fails at once if another process holds the file, but
// waits for those that only probe it.
func Hold(f File) error {
	for end := time.Now().Add(probeTimeout); ; time.Sleep(time.Millisecond) {
		err := TryLock(f)
		if !errors.Is(err, unix.EWOULDBLOCK) || Held(f) || time.Now().After(end) {
			return err
		}
	}
}

// Dir takes an exclusive lock on a directory. flags is 0 to wait for it, or unix.LOCK_NB.
// Any user who can open the directory can hold the lock.
func Dir(dir string, flags int) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|flags); err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", dir, err), f.Close())
	}
	return func() { _ = f.Close() }, nil
}

// Held reports whether a process holds the file. The caller must not hold it through f.
func Held(f File) bool {
	if TryLockShared(f) != nil {
		return true
	}
	_ = Unlock(f)
	return false
}

package journal

import (
	"os"

	"volant/internal/filelock"
)

// hold takes the lock of a run's file; ErrBusy says that a run has it.
func hold(f *os.File) error {
	if filelock.Hold(f) != nil {
		return ErrBusy
	}
	return nil
}

// sameFile reports whether f is still what path names.
func sameFile(f *os.File, path string) bool {
	a, err := f.Stat()
	if err != nil {
		return false
	}
	b, err := os.Stat(path)
	return err == nil && os.SameFile(a, b)
}

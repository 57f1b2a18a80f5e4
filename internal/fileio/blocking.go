package fileio

import (
	"context"
	"path"
	"syscall"

	"volant/internal/platform"
)

// Blocks reports whether opening or reading a file may wait without end or take data from another
// reader. st is the result of stat(2) for it.
func Blocks(name string, st *syscall.Stat_t) bool {
	switch st.Mode & syscall.S_IFMT {
	case syscall.S_IFIFO, syscall.S_IFBLK:
		return true
	case syscall.S_IFCHR:
		return st.Rdev != platform.NullDevice
	case syscall.S_IFREG: // the kernel's streams in /proc and /sys
		base := path.Base(name)
		return st.Size == 0 && (base == "kmsg" || base == "trace_pipe" || base == "trace_pipe_raw")
	}
	return false
}

// Await calls read and waits for it until ctx ends, because a system call on a file system that
// does not answer cannot be interrupted. read must change nothing, and after an error the caller
// must not use what read assigns.
func Await(ctx context.Context, read func()) error {
	done := make(chan struct{})
	go func() { // ends when the file system answers, or with the process
		defer close(done)
		read()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

package record

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

const (
	// minFree is the free space below which the disk of a record counts as full.
	minFree = 4 << 10
	// askEvery bounds how often the file system is asked, which is a round trip on NFS.
	askEvery = time.Millisecond
)

// Unwritable returns why a line that is added now may not reach the record's file, or nil.
func (r *Recorder) Unwritable() error {
	r.mu.Lock()
	w, failed := r.w, r.failed
	r.mu.Unlock()
	if w == nil {
		return failed
	}
	if err := w.unwritable(); err != nil {
		return fmt.Errorf("writing the run record %s: %w", w.f.Name(), err)
	}
	return nil
}

// unwritable also asks the file system, because lines are buffered: a full disk would otherwise
// show up to flushEvery later.
func (w *writer) unwritable() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.lost.lines > 0:
		return fmt.Errorf("lines were lost: %s", w.lost.cause)
	case w.failure != nil:
		return withoutPath(w.failure)
	}

	if !w.closed && time.Since(w.asked) >= askEvery {
		var disk unix.Statfs_t
		w.full = unix.Fstatfs(int(w.f.Fd()), &disk) == nil && platform.Lacks(&disk, minFree) //nolint:gosec // a descriptor
		w.asked = time.Now()
	}
	if w.full {
		return unix.ENOSPC
	}
	return nil
}

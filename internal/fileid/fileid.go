// Package fileid identifies a version of a file by its metadata, for caches of what was read from it.
package fileid

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"volant/internal/platform"
)

// Tick is the coarsest timestamp resolution of supported file systems. A file that is written
// twice within it can keep its ID.
const Tick = 2 * time.Second

// ID changes when a file is written, replaced, or given other attributes. Size and modification
// time are not enough: programs restore the latter. The zero ID stands for a missing file.
type ID struct {
	Dev, Ino     uint64
	Size         int64
	Mtime, Ctime int64 // nanoseconds since the epoch
}

// Of returns the ID of a file. A nil info gives the zero ID.
func Of(info fs.FileInfo) ID {
	if info == nil {
		return ID{}
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return OfStat(st)
	}
	return ID{Size: info.Size(), Mtime: info.ModTime().UnixNano()}
}

// OfStat returns the ID of a file from the result of stat(2).
func OfStat(st *syscall.Stat_t) ID {
	dev, mtime, ctime := platform.FileStamp(st)
	return ID{Dev: dev, Ino: st.Ino, Size: st.Size, Mtime: mtime, Ctime: ctime}
}

// Stat returns the ID of the file at path, following symbolic links, or the zero ID if that fails.
func Stat(path string) ID {
	info, err := os.Stat(path)
	if err != nil {
		return ID{}
	}
	return Of(info)
}

// Settled reports whether every later write will change the ID. Call it when the file is read,
// and do not cache what was read from a file that has not settled.
func (id ID) Settled() bool {
	// The kernel takes timestamps from a clock that advances at least every 10 ms. A ctime
	// without a fraction suggests a file system that stores whole seconds.
	tick := 20 * time.Millisecond
	if id.Ctime%int64(time.Second) == 0 {
		tick = Tick
	}
	return time.Since(time.Unix(0, id.Ctime)).Abs() >= tick
}

// Key returns the ID to store with a cache entry. If the file has not settled, the result equals
// no other ID, so the entry is never used. Call it before the file is read.
func (id ID) Key() ID {
	if !id.Settled() {
		id.Size = -1 - rand.Int64() //nolint:gosec // no secret
	}
	return id
}

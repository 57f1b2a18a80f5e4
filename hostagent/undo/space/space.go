// Package space decides how much of a file system an undo store may occupy while a sub-task runs.
//
// A program can fill a small file system faster than any poll notices, and a write that failed
// cannot be repeated. So stores shrink before a sub-task starts, by what it may write, and
// again while it runs.
package space

import (
	"golang.org/x/sys/unix"
)

const (
	// maxReserve bounds the twentieth of a file system that old content never takes.
	maxReserve = 256 << 20
	// Negligible is the size up to which a store keeps its data on a full file system.
	Negligible = 1 << 20
	// Where space is short, a store keeps these fractions of what would be free without it. Logs
	// have the small changes, so they go last.
	contentShare = 32
	totalShare   = 4
)

// Disk is the size and the available space of a file system, in bytes. The zero value is never short.
type Disk struct{ Size, Free int64 }

// Stat measures the file system of the first path that this process can reach.
func Stat(paths ...string) Disk {
	var fs unix.Statfs_t
	for _, path := range paths {
		if unix.Statfs(path, &fs) == nil {
			return diskOf(&fs)
		}
	}
	return Disk{}
}

// Fstat measures the file system of an open file.
func Fstat(fd int) Disk {
	var fs unix.Statfs_t
	if unix.Fstatfs(fd, &fs) != nil {
		return Disk{}
	}
	return diskOf(&fs)
}

func diskOf(fs *unix.Statfs_t) Disk {
	block := int64(fs.Bsize)                                                    //nolint:unconvert // the type depends on the system
	return Disk{Size: int64(fs.Blocks) * block, Free: int64(fs.Bavail) * block} //nolint:gosec // far smaller
}

// Short reports whether writing demand bytes would leave less than the reserve free.
func (d Disk) Short(demand Demand) bool {
	return d.Size > 0 && d.Free-int64(demand) < min(d.Size/20, maxReserve)
}

// Usage is the data of a store that may be removed, in bytes.
type Usage struct {
	Content int64 `json:"content"` // old content in files of its own
	Logs    int64 `json:"logs"`
}

// Excess reports whether a store has to remove old content, and whether also logs.
func (d Disk) Excess(demand Demand, u Usage) (content, logs bool) {
	if !d.Short(demand) {
		return false, false
	}
	used := u.Content + u.Logs
	logs = used > max(Negligible, (d.Free+used)/totalShare)
	return logs || u.Content > max(Negligible, (d.Free+used)/contentShare), logs
}

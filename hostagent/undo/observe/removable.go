package observe

import (
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"

	"volant/internal/mounts"
)

// Even a stat of a file makes its file system busy for a moment, and umount fails then. So while any
// program may be running, file systems that it could unmount are left alone. Their changes are
// read when it has ended.

// permanentMounts stay mounted while the host runs.
var permanentMounts = []string{"/", "/etc", "/run", "/tmp", "/usr", "/var", "/var/lib"}

// mountPoints are those of a table of mounts that can be unmounted.
type mountPoints struct {
	table     []mounts.Mount
	removable map[string]bool
}

var latestMounts atomic.Pointer[mountPoints]

func sameTable(a, b []mounts.Mount) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// Removable reports whether a path without links is on a file system that can be unmounted.
func Removable(path string) bool {
	table, points := mounts.All(), latestMounts.Load()
	if points == nil || !sameTable(table, points.table) {
		points = &mountPoints{table: table, removable: map[string]bool{}}
		for _, m := range table {
			points.removable[m.Point] = !slices.Contains(permanentMounts, m.Point)
		}
		latestMounts.Store(points)
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if can, ok := points.removable[path]; ok {
			return can
		}
	}
	return false
}

// mustNotTouch reports whether the tracked directory itself must not be touched now.
func (t *tree) mustNotTouch() bool {
	if !t.concurrent {
		return false
	}
	return Removable(t.dir) || (t.root != "" && Removable(t.root))
}

// postpone reports whether a path must not be touched now, and notes it for catchUp.
func (t *tree) postpone(path string) bool {
	if !t.concurrent || !Removable(path) {
		return false
	}
	t.postponed[path] = true
	return true
}

// catchUp reads what was postponed.
func (t *tree) catchUp() {
	if t.concurrent || len(t.postponed) == 0 {
		return
	}
	var done []string
	for _, path := range slices.Sorted(maps.Keys(t.postponed)) {
		listed := path == t.root
		if parent := t.entries[filepath.Dir(path)]; parent != nil {
			_, listed = slices.BinarySearch(parent.names, filepath.Base(path))
		}
		if !listed {
			continue
		}
		deep := !withinAny(path, done)
		t.update(path, how{force: true, deep: deep, rewatch: deep})
		if e := t.entries[path]; deep && e != nil && e.dir {
			done = append(done, path)
		}
	}
	clear(t.postponed)
}

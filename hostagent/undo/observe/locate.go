package observe

import (
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
	"volant/internal/mounts"
)

// locate notices that the tracked directory was replaced, or that a file system was mounted or unmounted in or above it.
func (t *tree) locate() (moved bool) {
	table, id := mounts.All(), fileid.Stat(t.dir)
	if t.root != "" && sameTable(table, t.table) && id.Dev == t.rootID.Dev && id.Ino == t.rootID.Ino {
		return false
	}
	root, err := filepath.EvalSymlinks(t.dir)
	if err != nil {
		root = t.dir
		if t.root != "" {
			root = t.root
		}
	}
	var points, exchanged []string
	for _, m := range table {
		if within(m.Point, root) || within(root, m.Point) {
			points = append(points, m.Point)
		}
	}
	count := map[string]int{}
	for _, point := range points {
		count[point]++
	}
	for _, point := range t.mounts {
		count[point]--
	}
	for point, n := range count {
		if n != 0 {
			exchanged = append(exchanged, point)
		}
	}
	if t.root != "" && root != t.root {
		t.remove(t.root)
		exchanged = append(exchanged, t.root, root)
	}
	for _, s := range t.spans {
		s.remounted = append(s.remounted, exchanged...)
	}
	frozen := errors.Is(unix.Access(root, unix.W_OK), unix.EROFS)
	// Mounts elsewhere come and go with every login and container.
	moved = len(exchanged) > 0 || root != t.root || frozen != t.frozen || id.Dev != t.rootID.Dev || id.Ino != t.rootID.Ino
	t.root, t.rootID, t.table, t.mounts, t.frozen = root, id, table, points, frozen
	return moved
}

package observe

import "golang.org/x/sys/unix"

// reportsChanges reports whether every change of a file system passes through this kernel.
func reportsChanges(fs *unix.Statfs_t) bool {
	const zfs = 0x2fc12fc1
	switch uint32(fs.Type) { //nolint:gosec // the numbers have 32 bits
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.RAMFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC,
		unix.F2FS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC, unix.SQUASHFS_MAGIC, unix.EROFS_SUPER_MAGIC_V1, zfs:
		return true
	}
	return false
}

// add watches a directory, unless limit others are watched, and reports whether its changes are reported.
func (w *watch) add(dir string, limit int) bool {
	var fs unix.Statfs_t
	if w == nil || unix.Statfs(dir, &fs) != nil || !reportsChanges(&fs) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.keys[dir] == "" && len(w.keys) >= limit {
		return false
	}
	key, err := w.source.add(w.fd, dir, &fs)
	if err != nil {
		return false
	}
	if other, ok := w.paths[key]; ok && other != dir && sameFile(other, dir) { // a bind mount
		return false
	}
	w.drop(dir)
	w.keys[dir], w.paths[key] = key, dir
	return true
}

func sameFile(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Lstat(a, &x) == nil && unix.Lstat(b, &y) == nil && x.Dev == y.Dev && x.Ino == y.Ino
}

func (w *watch) forget(dir string) {
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.drop(dir)
	}
}

func (w *watch) drop(dir string) {
	if key := w.keys[dir]; w.paths[key] == dir { // else it was renamed
		delete(w.paths, key)
	}
	delete(w.keys, dir)
}

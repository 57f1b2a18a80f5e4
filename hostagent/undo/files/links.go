package files

import (
	"bytes"
	"context"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

// Hard links. A state has the file's inode number and link count, but not its other names. They
// are looked for when the file is restored.

const (
	// maxSearched bounds the entries that are examined for one file, and maxSearchedPerMinute those
	// for all. Beyond that, only the nearest minSearched are.
	maxSearched, maxSearchedPerMinute, minSearched = 20000, 500000, 100
	// maxRemembered bounds searches.restored.
	maxRemembered = 100000
	// recently is how long ago another process may have restored another name.
	recently = 10 * time.Minute
)

// origin identifies a file as it was saved. The time tells reused inode numbers apart.
type origin struct {
	inode uint64
	mtime [2]int64
}

// restoredFile is a file that this process has restored.
type restoredFile struct {
	path   string
	linked bool // it had other names when it was saved
}

var searches struct {
	sync.Mutex
	restored map[origin]restoredFile
	since    time.Time
	examined int // since then
}

func (x *restorer) remember() {
	searches.Lock()
	defer searches.Unlock()
	if searches.restored == nil || len(searches.restored) >= maxRemembered {
		searches.restored = map[origin]restoredFile{}
	}
	searches.restored[origin{x.to.Inode, x.to.Mtime}] = restoredFile{filepath.Join(x.to.parent(x.name), x.base), x.to.Links > 1}
}

// sameInode reports whether the file was changed in place, so that its other links had the saved state too.
func (x *restorer) sameInode() bool {
	return x.left.Inode == x.to.Inode && (x.from.Links == 1) == (x.to.Links == 1)
}

// otherName returns another hard link of the saved file if it has the saved state, or nil. That is
// the saved inode, or else a file that was just restored from it, and so has its time.
func (x *restorer) otherName(ctx context.Context) *handle {
	if x.to.kind() == unix.S_IFDIR {
		return nil
	}
	searches.Lock()
	defer searches.Unlock()
	// The name that a run removed last was the only one by then. It is restored first, unless that attempt fails.
	if known := searches.restored[origin{x.to.Inode, x.to.Mtime}]; known.linked || x.to.Links > 1 {
		if h := x.openIfSaved(ctx, known.path); h != nil {
			return h
		}
	}
	if x.to.Links < 2 {
		return nil
	}
	if time.Since(searches.since) > time.Minute {
		searches.since, searches.examined = time.Now(), 0
	}
	var found *handle
	restored := map[uint64]string{}
	x.search(func(path string, st *syscall.Stat_t) bool {
		sec, nsec := st.Mtim.Unix()
		changed := time.Unix(st.Ctim.Unix())
		if st.Ino == x.to.Inode {
			found = x.openIfSaved(ctx, path)
		} else if [2]int64{sec, nsec} == x.to.Mtime && nsec != 0 && st.Size == x.to.Size &&
			time.Since(changed) < recently && changed.After(time.Unix(x.to.Ctime[0], x.to.Ctime[1])) {
			if h := x.openIfSaved(ctx, path); h != nil {
				h.close()
				restored[st.Ino] = path
			}
		}
		return found != nil
	})
	for _, path := range restored {
		if found == nil && len(restored) == 1 {
			found = x.openIfSaved(ctx, path)
		}
	}
	return found
}

// Linked reports whether a state is that of a file with other hard links.
func Linked(s resource.State) bool {
	f, _ := decode(s)
	return f.Links > 1 && f.kind() != unix.S_IFDIR
}

// search visits the files around the saved one until visit returns true. It starts in the file's
// directory and widens. The caller holds searches.
func (x *restorer) search(visit func(path string, st *syscall.Stat_t) bool) {
	left := min(maxSearched, max(maxSearchedPerMinute-searches.examined, minSearched))
	for dir, done := x.to.parent(x.name), ""; left > 0 && dir != done; dir, done = filepath.Dir(dir), dir {
		_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			var st syscall.Stat_t
			searches.examined++
			switch left--; {
			case left < 0:
				return fs.SkipAll
			case err != nil || syscall.Lstat(path, &st) != nil:
			case d.IsDir() && (path == done || st.Dev != x.dir.st.Dev):
				return fs.SkipDir
			case !d.IsDir() && visit(path, &st):
				left = 0
			}
			return nil
		})
	}
}

// openIfSaved returns a handle of the file at path if it has the saved state and is not the present file.
func (x *restorer) openIfSaved(ctx context.Context, path string) *handle {
	h, err := hold(unix.AT_FDCWD, path)
	if err != nil {
		return nil
	}
	if f, err := (Kind{}).read(ctx, h, path, nil); err == nil && f.Inode != x.from.Inode {
		f.Parent = x.to.Parent
		if bytes.Equal(encode(f.node), encode(x.to.node)) {
			return h
		}
	}
	h.close()
	return nil
}

// link makes the file another name of other.
func (x *restorer) link(other *handle) error {
	x.removeTemp()
	defer x.removeTemp()
	if x.to.Flags&lockFlags != 0 {
		if err := other.setFlags(x.to.Flags &^ lockFlags); err != nil {
			return err
		}
		defer other.setFlags(x.to.Flags) //nolint:errcheck // it could just be cleared
	}
	return x.dir.asOwner(func() error {
		if err := unix.Linkat(unix.AT_FDCWD, other.path(), x.dir.fd, x.tempName(), unix.AT_SYMLINK_FOLLOW); err != nil {
			return err
		}
		return x.rename()
	})
}

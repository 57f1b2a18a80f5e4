package files

import (
	"context"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Hard links. A state has the file's inode number and link count, but not its other names. They
// are looked for when the file is restored.

// maxSearched bounds the entries that are examined for another name of a file.
const maxSearched = 20000

// maxRemembered bounds successors.
const maxRemembered = 100000

// origin identifies a file as it was saved. The time tells reused inode numbers apart.
type origin struct {
	inode uint64
	mtime [2]int64
}

// successors has the paths of the files that this process has restored, which may have got new inodes.
var successors struct {
	sync.Mutex
	paths map[origin]string
}

func (x *restorer) remember() {
	successors.Lock()
	defer successors.Unlock()
	if successors.paths == nil || len(successors.paths) >= maxRemembered {
		successors.paths = map[origin]string{}
	}
	successors.paths[origin{x.to.Inode, x.to.Mtime}] = filepath.Join(x.to.parent(x.name), x.base)
}

// sameInode reports whether the present file is the one that was saved, or was restored in its
// place. Other links of it then had the saved state too.
func (x *restorer) sameInode() bool {
	if x.from.Inode == x.to.Inode {
		return x.from.Links == 1 == (x.to.Links == 1)
	}
	successors.Lock()
	defer successors.Unlock()
	for o, path := range successors.paths {
		var st unix.Stat_t
		if x.from.Links > 1 && x.to.Links > 1 && o.inode == x.to.Inode && unix.Lstat(path, &st) == nil && st.Ino == x.from.Inode && st.Dev == x.held.st.Dev {
			return true
		}
	}
	return false
}

// otherName returns another hard link of the saved file if it still has the saved state, or nil.
// The search starts in the file's directory and widens.
func (x *restorer) otherName(ctx context.Context) *handle {
	if x.to.Links < 2 || x.to.kind() == unix.S_IFDIR {
		return nil
	}
	successors.Lock()
	path := successors.paths[origin{x.to.Inode, x.to.Mtime}]
	successors.Unlock()
	found, left := x.twin(ctx, path), maxSearched
	for dir, done := x.to.parent(x.name), ""; found == nil && left > 0 && dir != done; dir, done = filepath.Dir(dir), dir {
		_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			var st syscall.Stat_t
			if left--; left < 0 || found != nil {
				return fs.SkipAll
			}
			switch {
			case err != nil || syscall.Lstat(path, &st) != nil:
			case d.IsDir() && (path == done || st.Dev != x.dir.st.Dev):
				return fs.SkipDir
			case st.Ino == x.to.Inode:
				found = x.twin(ctx, path)
			}
			return nil
		})
	}
	return found
}

// twin returns a handle of the file at path if it has the saved state and is not the present file.
func (x *restorer) twin(ctx context.Context, path string) *handle {
	h, err := hold(unix.AT_FDCWD, path)
	if err != nil {
		return nil
	}
	if f, err := (Kind{}).read(ctx, h, path, nil); err == nil && f.Inode != x.from.Inode {
		if f.Parent = x.to.Parent; string(encode(f.node)) == string(encode(x.to.node)) {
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

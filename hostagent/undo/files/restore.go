package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

// ErrNotEmpty is the conflict of a new directory with an entry that stays. Its name follows.
var ErrNotEmpty = fmt.Errorf("%w: the directory still contains", resource.ErrConflict)

var errChanged = fmt.Errorf("%w: it changed during the undo", resource.ErrConflict)

// restorer puts one file into a state.
type restorer struct {
	name, base string
	dirName    string // without links
	dir        *handle
	held       *handle // the present file; nil if there is none
	from, to   *file
	left       *file // by the change; from has its state, but perhaps another inode
	content    io.Reader
}

// Restore puts a file into the state r.To. New content replaces the file in one rename, unless
// it has other hard links, is a mount point, or is in a directory that the user may not write.
// Parents must be restored before their entries, and removed after them.
func (Kind) Restore(ctx context.Context, r resource.Restoration) error {
	from, errFrom := decode(r.From)
	to, errTo := decode(r.To)
	if err := errors.Join(errFrom, errTo); err != nil || !from.exists() && !to.exists() {
		return err
	}
	x := &restorer{name: r.Name, base: filepath.Base(r.Name), from: from, to: to, content: r.Content}
	if x.left, _ = decode(r.Left); !x.left.exists() {
		x.left = from
	}
	if x.content == nil {
		x.content = bytes.NewReader(nil)
	}
	defer x.close()
	if err := x.open(ctx, r); err != nil {
		return err
	}
	if uid := os.Geteuid(); uid != 0 && to.exists() && int(to.UID) != uid && to.Links < 2 && (!from.exists() || from.UID != to.UID) {
		return fmt.Errorf("%w: it belonged to %s, and the task's user cannot give files away", resource.ErrNotReversed, to.owner())
	}
	if r.Check {
		return x.predictConflict(r.Gone)
	}
	if err := x.restore(ctx); err != nil {
		return err
	}
	if r.SyncLater != nil {
		r.SyncLater(x.dirName)
	} else {
		SyncDirectory(x.dir.path())
	}
	return nil
}

// SyncDirectory waits until the entries of a directory are on disk, as far as that is possible.
func SyncDirectory(dir string) {
	if fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Fsync(fd) // not every file system can
		_ = unix.Close(fd)
	}
}

func (x *restorer) close() {
	for _, h := range []*handle{x.dir, x.held} {
		if h != nil {
			h.close()
		}
	}
}

// parent returns the directory in which f was found under name.
func (f *file) parent(name string) string {
	if f.Parent != nil {
		return string(f.Parent)
	}
	return filepath.Dir(name)
}

// open takes the handles, and makes sure that they are what r.From describes. In check mode the
// later changes of the run are still in place, so the directory and the file may be missing.
func (x *restorer) open(ctx context.Context, r resource.Restoration) (err error) {
	dir := x.from.parent(x.name)
	if x.to.exists() {
		dir = x.to.parent(x.name)
	}
	now := filepath.Dir(Resolve(x.name))
	if now != dir && (!r.Check || !anyGone(r.Gone, dir)) {
		return fmt.Errorf("%w: a link leads to %s instead of %s", resource.ErrConflict, now, dir)
	}
	x.dirName = dir
	x.dir, err = holdDir(dir)
	switch {
	case absent(err) && r.Check && (r.Gone == nil || x.from.exists() || anyGone(r.Gone, dir)):
		return nil
	case absent(err):
		return fmt.Errorf("%w: the directory %s is missing", resource.ErrConflict, dir)
	case err != nil:
		return fmt.Errorf("opening %s: %w", dir, err)
	}
	if x.held, err = hold(x.dir.fd, x.base); err != nil && !absent(err) {
		return err
	}
	if r.Check || x.held == nil && !x.from.exists() {
		return nil
	}
	if x.held == nil || !x.from.exists() {
		return errChanged
	}
	if s := x.held.status(); s.Inode != x.from.Inode || s.Ctime != x.from.Ctime || s.Size != x.from.Size {
		if x.from, err = (Kind{}).read(ctx, x.held, x.name, nil); err != nil {
			return err
		}
		if !x.from.state().Equal(r.From) {
			return errChanged
		}
	}
	return nil
}

// anyGone reports whether the preview has replaced or created dir or one of its parents.
func anyGone(gone func(string) bool, dir string) bool {
	for ; gone != nil && dir != "/"; dir = filepath.Dir(dir) {
		if gone(dir) {
			return true
		}
	}
	return false
}

// predictConflict returns the conflict of a directory that could not be removed.
func (x *restorer) predictConflict(gone func(string) bool) error {
	if gone == nil || x.held == nil || x.held.kind() != unix.S_IFDIR || x.from.kind() != unix.S_IFDIR || x.to.kind() == unix.S_IFDIR {
		return nil
	}
	return x.empty(gone)
}

// empty returns a conflict if the present directory has an entry that is not gone.
func (x *restorer) empty(gone func(string) bool) error {
	d, err := x.held.open(unix.O_RDONLY)
	if err != nil {
		return nil //nolint:nilerr // rmdir decides
	}
	defer d.Close() //nolint:errcheck // only read
	for {
		names, err := d.Readdirnames(256)
		for _, name := range names {
			if gone == nil || !gone(filepath.Join(x.name, name)) {
				return fmt.Errorf("%w %q", ErrNotEmpty, name)
			}
		}
		if err != nil {
			return nil //nolint:nilerr // the end, or rmdir decides
		}
	}
}

func (x *restorer) restore(ctx context.Context) (err error) {
	if x.from.kind() == unix.S_IFDIR && x.to.kind() != unix.S_IFDIR {
		if err := x.empty(nil); err != nil {
			return err
		}
	}
	if x.from.Flags&lockFlags != 0 {
		if err := x.held.setFlags(x.from.Flags &^ lockFlags); err != nil {
			return err
		}
		defer func() { // a file that stays, here or under another name, keeps its protection
			if now, _ := hold(x.dir.fd, x.base); now != nil {
				defer now.close()
				if err == nil && now.st.Ino == x.held.st.Ino {
					return
				}
			}
			_ = x.held.setFlags(x.from.Flags)
		}()
	}
	if !x.to.exists() {
		return x.dir.asOwner(x.remove)
	}
	if err := x.put(ctx); err != nil {
		return err
	}
	x.remember()
	return nil
}

// put creates or changes the file.
func (x *restorer) put(ctx context.Context) error {
	sameInode := x.from.exists() && x.sameInode()
	switch {
	case x.to.Unsaved && x.to.regular() && !x.from.sameContent(x.to):
		return fmt.Errorf("%w: the content changed, and only the attributes were saved", resource.ErrNotReversed)
	case x.from.sameContent(x.to) && (sameInode || x.to.Unsaved || x.to.kind() == unix.S_IFDIR):
		if x.to.kind() == unix.S_IFDIR && x.from.Mtime != x.left.Mtime { // its entries have changed since
			x.to.Mtime = x.from.Mtime
		}
		return x.finish(x.held)
	case sameInode && x.from.regular() && x.to.regular() && x.from.Links > 1 && x.to.Links > 1:
		return x.overwrite(ctx, x.content)
	}
	if other := x.otherName(ctx); other != nil {
		defer other.close()
		if x.link(other) == nil {
			return nil
		}
	}
	if x.from.sameContent(x.to) && x.from.Links == 1 && (x.from.Digest != nil || !x.from.regular()) {
		return x.finish(x.held)
	}
	return x.replace(ctx)
}

// finish gives a file that is in its place the wanted metadata.
func (x *restorer) finish(h *handle) error {
	if err := h.apply(x.to); err != nil {
		if h == x.held {
			_ = h.apply(x.from)
		}
		return err
	}
	return h.setFlags(x.to.Flags)
}

// unchanged returns a conflict if the name has stopped being the file that open found.
func (x *restorer) unchanged() error {
	var st unix.Stat_t
	err := unix.Fstatat(x.dir.fd, x.base, &st, unix.AT_SYMLINK_NOFOLLOW)
	switch h := x.held; {
	case h == nil && absent(err):
		return nil
	case h == nil || err != nil || st.Ino != h.st.Ino || st.Size != h.st.Size || st.Mtim != h.st.Mtim:
		return errChanged
	}
	return nil
}

func (x *restorer) remove() error {
	if err := x.unchanged(); err != nil {
		return err
	}
	flags := 0
	if x.from.kind() == unix.S_IFDIR {
		flags = unix.AT_REMOVEDIR
	}
	switch err := unix.Unlinkat(x.dir.fd, x.base, flags); {
	case errors.Is(err, unix.ENOTEMPTY):
		return fmt.Errorf("%w: the directory is not empty", resource.ErrConflict)
	case err != nil:
		return fmt.Errorf("removing it: %w", err)
	}
	return nil
}

package observe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
	"volant/internal/fileio"
)

// entry is a file, directory or link as it was last read. Only watched is changed afterward.
type entry struct {
	id      fileid.ID
	uid     uint32
	settled bool // a later change will change id
	dir     bool
	regular bool
	mutable bool // this process may be able to change it, or a directory's entries
	shared  bool // so may another user than root

	truncated bool // names are missing because there are too many
	watched   bool
	names     []string // in a directory, sorted

	read   *reading
	unread string // why read is nil
}

// reading is the state and the content of an entry.
type reading struct {
	state   resource.State
	blocks  []string // see packer
	size    int      // of blocks
	partial bool     // it was read during a window, which needs only the state
}

func (r *reading) oldContent() ([]byte, error) { return unpack(r.blocks) }

func (e *entry) state() resource.State {
	if e.read == nil {
		return resource.State{Data: fmt.Append(nil, "unread ", e.id), Summary: "not read"}
	}
	return e.read.state
}

// how says how thoroughly a path is updated.
type how struct {
	force   bool // read it although its ID is the same
	deep    bool // also everything below it
	rewatch bool // directories may have been replaced
	spare   int  // entries that it leaves room for
}

const maxSpare = 2000 // see how.spare

// update brings the baseline of a path up to date, and that of a directory's new and removed entries.
func (t *tree) update(path string, h how) {
	if t.postpone(path) {
		return
	}
	var st syscall.Stat_t
	err := syscall.Lstat(path, &st)
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ENOTDIR) {
		t.remove(path)
		return
	}
	old, id := t.entries[path], fileid.OfStat(&st)
	e, mutable := old, t.mutable(path, &st)
	if old == nil || h.force || !old.settled || old.id != id || old.mutable != mutable {
		e = &entry{id: id, settled: id.Settled(), uid: st.Uid, dir: st.Mode&syscall.S_IFMT == syscall.S_IFDIR, mutable: mutable}
		e.regular = st.Mode&syscall.S_IFMT == syscall.S_IFREG
		e.shared = st.Uid != 0 && int64(st.Uid) != t.user || writableByOthers(&st)
		if old == nil || old.id.Ino != id.Ino || old.id.Dev != id.Dev || old.mutable != mutable {
			h.deep, h.rewatch = true, true
		}
	}
	if e.dir && (e != old || h.rewatch) {
		e.watched = t.watch.add(path, t.o.limits.watches) // before it is listed, so that no change is missed
	}
	if e != old {
		t.read(path, e, h.spare, err)
		t.replace(path, old, e)
		if len(t.spans) == 0 {
			t.trim()
		}
	}
	if e != old || h.rewatch {
		t.setBlind(path, e, &st)
	}
	if !e.dir && st.Nlink > 1 && (old == nil || old.id.Ino != id.Ino) && t.scanned.Load() != 0 {
		t.updateLinks(e)
	}
	for _, name := range e.names {
		if child := join(path, name); h.deep || e != old && t.entries[child] == nil {
			if path == t.root { // one large directory must not displace the others
				h.spare = min(t.entryRoom()/2, maxSpare)
			}
			t.update(child, how{deep: true, rewatch: h.rewatch, spare: h.spare})
		}
	}
}

// updateLinks updates the other names of a new hard link. The kernel does not tell their directories.
func (t *tree) updateLinks(link *entry) {
	for path, e := range t.entries {
		if e.id.Ino == link.id.Ino && e.id.Dev == link.id.Dev && !e.dir && !t.blind[path] && e != link {
			t.update(path, how{force: true})
		}
	}
}

// mutable reports whether this process may be able to change a file. Others are not read.
func (t *tree) mutable(path string, st *syscall.Stat_t) bool {
	if t.frozen && !slices.ContainsFunc(t.mounts, func(point string) bool { return len(point) > len(t.root) && within(path, point) }) {
		return false
	}
	if t.user == 0 || int64(st.Uid) == t.user || writableByOthers(st) {
		return true
	}
	parent := t.entries[filepath.Dir(path)]
	return parent != nil && parent.mutable
}

func writableByOthers(st *syscall.Stat_t) bool {
	return st.Mode&0o022 != 0 && st.Mode&syscall.S_IFMT != syscall.S_IFLNK
}

func join(dir, name string) string {
	if dir == "/" {
		return dir + name
	}
	return dir + "/" + name
}

func (t *tree) setBlind(path string, e *entry, st *syscall.Stat_t) {
	parent := t.entries[filepath.Dir(path)]
	seen := parent == nil || parent.watched
	if e.dir {
		seen = seen && e.watched
	} else { // a write through another name is reported to the directory of that name
		seen = seen && parent != nil && st.Nlink == 1 && !slices.Contains(t.mounts, path)
	}
	if seen || t.watch == nil {
		delete(t.blind, path)
	} else {
		t.blind[path] = true
	}
}

// replace puts e, which may be nil, in the place of old, and removes the entries that only old has.
func (t *tree) replace(path string, old, e *entry) {
	for _, s := range t.spans {
		if _, ok := s.before[path]; !ok {
			s.before[path] = old
		} else if e == nil && s.before[path] == nil { // a temporary file
			delete(s.before, path)
		}
		s.news = s.news || differ(old, e)
	}
	var names []string
	if e != nil {
		t.entries[path], names = e, e.names
		t.account(path, e, 1)
	} else {
		delete(t.entries, path)
		delete(t.blind, path)
		delete(t.outdated, path)
	}
	if old == nil {
		return
	}
	t.account(path, old, -1)
	for _, name := range old.names {
		if _, ok := slices.BinarySearch(names, name); !ok {
			t.remove(join(path, name))
		}
	}
	if old.dir && (e == nil || !e.dir) {
		t.watch.forget(path)
	}
}

func (t *tree) remove(path string) {
	if old := t.entries[path]; old != nil {
		t.replace(path, old, nil)
	}
}

// read fills in the state, the content and the names of an entry. err is that of lstat.
func (t *tree) read(path string, e *entry, spare int, err error) {
	if err == nil && e.dir {
		err = t.list(path, e, spare)
	}
	switch limit := t.o.limits.file; {
	case err != nil:
	case e.truncated:
		e.unread = "the tracked directory has too many entries, so changes in this one are unknown"
	case !e.dir && !e.mutable:
		e.unread = "it was read-only for the task's user"
	case e.regular && t.user != 0 && int64(e.uid) != t.user: // reading it would change its access time
		e.unread = "it belongs to another user than the task's"
	case e.regular && e.id.Size > limit:
		e.unread = fmt.Sprintf("the file is larger than %d KiB", limit>>10)
	case e.regular && len(t.spans) > 0: // the window keeps the old content, so both would exceed the allowance
		e.read, t.outdated[path] = &reading{partial: true}, true
		e.read.state, err = files.Kind{}.Read(context.Background(), path, &boundedWriter{limit: limit + 1<<20, to: io.Discard})
	default:
		e.read, err = t.readContent(path, e)
	}
	if errors.Is(err, errNotKept) {
		e.read, e.unread = nil, notKept
	} else if err != nil {
		if cause, ok := errors.AsType[syscall.Errno](err); ok {
			err = cause
		}
		e.read, e.unread, e.names = nil, "it cannot be read: "+err.Error(), nil
	}
}

func (t *tree) readContent(path string, e *entry) (*reading, error) {
	if !e.regular {
		state, err := files.Kind{}.Read(context.Background(), path, io.Discard)
		return &reading{state: state}, err
	}
	p := &packer{limit: t.largest, length: e.id.Size, buf: t.buf[:0]}
	state, err := files.Kind{}.Read(context.Background(), path, &boundedWriter{limit: t.o.limits.file + 1<<20, to: p})
	if err == nil {
		err = p.flush()
	}
	t.buf = p.buf
	return &reading{state: state, blocks: p.blocks, size: p.size}, err
}

// list reads the names in a directory, unless there is no room for them all.
func (t *tree) list(path string, e *entry, spare int) error {
	room := max(t.entryRoom()-spare, 0)
	if old := t.entries[path]; old != nil && old.dir && old.unread == "" {
		// A full baseline still takes new files.
		room = len(old.names) + max(t.entryRoom()+maxSpare, min(100, 2*t.o.limits.entries-len(t.entries)), 0)
	}
	const flags = os.O_RDONLY | syscall.O_DIRECTORY | syscall.O_NOFOLLOW
	f, err := fileio.OpenFile(path, flags|syscall.O_NOATIME, 0)
	if errors.Is(err, syscall.EPERM) { // it belongs to another user
		f, err = fileio.OpenFile(path, flags, 0)
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	names, err := f.Readdirnames(room + 1)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if e.truncated = len(names) > room; !e.truncated {
		e.names = slices.DeleteFunc(names, func(name string) bool { return t.ignores(join(path, name)) })
		slices.Sort(e.names)
	}
	return nil
}

// boundedWriter refuses a file that grows while it is read.
type boundedWriter struct {
	to    io.Writer
	limit int64
}

func (b *boundedWriter) Write(p []byte) (int, error) {
	if b.limit -= int64(len(p)); b.limit < 0 {
		return 0, bytes.ErrTooLarge
	}
	return b.to.Write(p)
}

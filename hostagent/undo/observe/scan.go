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
	"unique"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/compress"
	"volant/internal/fileid"
	"volant/internal/fileio"
)

// entry is a file, directory or link as it was last read. Only watched is changed afterward.
type entry struct {
	id      fileid.ID
	settled bool // a later change will change id
	uid     uint32
	dir     bool
	mutable bool // this process may be able to change it, or a directory's entries

	state   resource.State
	unread  string // why state is only a placeholder
	content unique.Handle[string]
	size    int    // of content, which is compressed; 0 if there is none
	unkept  string // why the content is missing

	names     []string // in a directory, sorted
	truncated bool     // names are missing because there are too many
	watched   bool
}

// how says how thoroughly a path is updated.
type how struct {
	force   bool // read it although its ID is the same
	deep    bool // also everything below it
	rewatch bool // directories may have been replaced
}

// update brings the baseline of a path up to date, and that of a directory's new and removed entries.
func (t *tree) update(path string, h how) {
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
		if old == nil || old.id.Ino != id.Ino || old.id.Dev != id.Dev || old.mutable != mutable {
			h.deep, h.rewatch = true, true
		}
	}
	if e.dir && (e != old || h.rewatch) {
		e.watched = t.watch.add(path, t.o.limits.watches) // before it is listed, so that no change is missed
	}
	if e != old {
		t.read(path, e, &st, err)
		t.replace(path, old, e)
	}
	if e != old || h.rewatch {
		t.setBlind(path, e, &st)
	}
	if !e.dir && st.Nlink > 1 && (old == nil || old.id.Ino != id.Ino) && t.scanned.Load() != 0 {
		t.updateLinks(e)
	}
	for _, name := range e.names {
		if child := join(path, name); h.deep || e != old && t.entries[child] == nil {
			t.update(child, how{deep: true, rewatch: h.rewatch})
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
	if t.user == 0 || int64(st.Uid) == t.user || st.Mode&0o022 != 0 && st.Mode&syscall.S_IFMT != syscall.S_IFLNK {
		return true
	}
	parent := t.entries[filepath.Dir(path)]
	return parent != nil && parent.mutable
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
		t.bytes += e.size
	} else {
		delete(t.entries, path)
		delete(t.blind, path)
	}
	if old == nil {
		return
	}
	t.bytes -= old.size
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
func (t *tree) read(path string, e *entry, st *syscall.Stat_t, err error) {
	limit, regular := t.o.limits, st.Mode&syscall.S_IFMT == syscall.S_IFREG
	if err == nil && e.dir {
		err = t.list(path, e)
	}
	switch {
	case err != nil:
	case e.truncated:
		e.unread = fmt.Sprintf("the tracked directory has more than %d entries, so changes in this one are unknown", limit.entries)
	case !e.dir && !e.mutable:
		e.unread = "it was read-only for the task's user"
	case regular && st.Size > limit.file:
		e.unread = fmt.Sprintf("the file is larger than %d KiB", limit.file>>10)
	default:
		content := &boundedBuffer{limit: limit.file + 1<<20} // Read may write more than the file
		if e.state, err = (files.Kind{}).Read(context.Background(), path, content); err != nil || len(content.data) == 0 {
			break
		}
		if t.bytes >= limit.total {
			e.unkept = fmt.Sprintf("the tracked directory holds more than %d KiB", limit.total>>10)
			break
		}
		packed := compress.Encode(content.data)
		e.content, e.size = unique.Make(string(packed)), len(packed)
	}
	if err != nil {
		if cause, ok := errors.AsType[syscall.Errno](err); ok {
			err = cause
		}
		e.unread, e.names = "it cannot be read: "+err.Error(), nil
	}
	if e.unread != "" {
		e.state = resource.State{Data: fmt.Append(nil, "unread ", e.id), Summary: "not read"}
	}
}

// list reads the names in a directory, unless there is no room for them all.
func (t *tree) list(path string, e *entry) error {
	room := t.o.limits.entries - len(t.entries)
	if old := t.entries[path]; old != nil && old.dir && old.unread == "" {
		room += t.o.limits.entries + len(old.names) // a full baseline still takes new files
	}
	room = max(room, 0)
	f, err := fileio.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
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

// oldContent returns what files.Kind wrote when the entry was read.
func (e *entry) oldContent(limit int64) ([]byte, error) {
	if e == nil || e.size == 0 {
		return nil, nil
	}
	return compress.Decode([]byte(e.content.Value()), int(limit+1<<20))
}

// boundedBuffer refuses a file that grows while it is read.
type boundedBuffer struct {
	data  []byte
	limit int64
}

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if int64(len(b.data)+len(p)) > b.limit {
		return 0, bytes.ErrTooLarge
	}
	b.data = append(b.data, p...)
	return len(p), nil
}

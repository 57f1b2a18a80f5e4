package hostenv

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
	"volant/internal/inotify"
)

// events are those that change what a file or directory holds, or who may read it.
const events = unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CREATE | unix.IN_DELETE | unix.IN_DELETE_SELF |
	unix.IN_MOVED_FROM | unix.IN_MOVED_TO | unix.IN_MOVE_SELF

// watch is an inotify(7) instance. The kernel queues an event before the system
// call that caused it returns, so an empty queue means that nothing changed.
type watch struct {
	fd int
	// wanted has the entries of directories whose events count, in lower case, since a file system may
	// ignore case. The empty name stands for all entries.
	wanted map[entry]bool
}

// entry is a name in a watched directory.
type entry struct {
	wd   int
	name string
}

// newWatch returns nil if the user has reached the limit of inotify instances.
func newWatch() *watch {
	fd, err := inotify.Open()
	if err != nil {
		return nil
	}
	w := &watch{fd, map[entry]bool{}}
	runtime.AddCleanup(w, func(fd int) { _ = unix.Close(fd) }, fd)
	return w
}

// quiet reports whether nothing happened to the covered paths since the last call.
func (w *watch) quiet() bool {
	defer runtime.KeepAlive(w)
	var buf [4096]byte
	quiet := true
	for {
		n, err := unix.Read(w.fd, buf[:])
		if err == unix.EINTR {
			continue
		}
		if n <= 0 {
			return quiet && err == unix.EAGAIN
		}
		quiet = quiet && !w.matters(buf[:n])
	}
}

// matters reports whether any of the events may be about a covered path. One without a name is about a
// watched file itself, or reports lost events.
func (w *watch) matters(b []byte) bool {
	for e, size := inotify.Decode(b); size > 0; e, size = inotify.Decode(b) {
		name := strings.ToLower(string(e.Name))
		if name == "" || w.wanted[entry{e.WD, ""}] || w.wanted[entry{e.WD, name}] {
			return true
		}
		b = b[size:]
	}
	return false
}

// maxLinks is how many symbolic links are followed from a path.
const maxLinks = 8

// cover watches a path and the directories that hold it and its links. For a missing path it watches the
// deepest existing directory. It reports whether every change is seen. above is for coverAbove.
func (w *watch) cover(path string, above map[string]bool) bool {
	defer runtime.KeepAlive(w)
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if w.addEntry(path) != nil {
			return false
		}
		path = linkTarget(path, target)
		w.coverAbove(path, above)
	}
	for {
		err := w.add(path, "")
		if err == nil || errors.Is(err, unix.EACCES) && onlyInDirectory(path) {
			return w.addEntry(path) == nil
		}
		if !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR) {
			return false
		}
		missing := path
		for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
			if err = w.addEntry(missing); err == nil || dir == "/" {
				break
			}
			missing = dir
		}
		if _, notLink := os.Readlink(missing); err == nil && notLink == nil { // its target may appear beside it
			err = w.add(filepath.Dir(missing), "")
		}
		if err != nil {
			return false
		}
		if fileid.Stat(missing) == (fileid.ID{}) { // else it was made just now
			return true
		}
	}
}

func linkTarget(link, target string) string {
	if filepath.IsAbs(target) {
		return target
	}
	dir := filepath.Dir(link)
	if strings.HasPrefix(target, "..") { // it leaves the real directory, which may be behind another link
		if resolved, err := filepath.EvalSymlinks(dir); err == nil {
			dir = resolved
		}
	}
	return filepath.Join(dir, target)
}

// maxAbove ends coverAbove in a loop of links.
const maxAbove = 4096

// coverAbove watches the directories and links on the way to a path for being renamed or
// replaced. It skips those in done, and adds the others.
func (w *watch) coverAbove(path string, done map[string]bool) {
	defer runtime.KeepAlive(w)
	const replaced = unix.IN_MOVE_SELF | unix.IN_DELETE_SELF | unix.IN_MASK_ADD
	for dir := filepath.Dir(path); !done[dir]; dir = filepath.Dir(dir) {
		done[dir] = true
		if _, err := inotify.Add(w.fd, dir, replaced); err == nil { // else recheckAfter bounds the delay
			_, _ = inotify.Add(w.fd, dir, replaced|unix.IN_DONT_FOLLOW)
		}
		if target, err := os.Readlink(dir); err == nil && len(done) < maxAbove {
			w.coverAbove(linkTarget(dir, target)+"/", done)
		}
	}
}

// onlyInDirectory reports whether a file can be changed only through its directory. A watch
// on that directory then sees all changes, also of a file that we may not read.
func onlyInDirectory(path string) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_TYPE|unix.STATX_NLINK, &st) == nil &&
		st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink == 1 && st.Attributes_mask&^st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// addEntry watches a path through its directory.
func (w *watch) addEntry(path string) error {
	return w.add(filepath.Dir(path), filepath.Base(path))
}

// add watches a file or directory, and the entry of that name in it. Empty: all entries.
func (w *watch) add(path, name string) error {
	wd, err := inotify.Add(w.fd, path, events)
	if err == nil {
		w.wanted[entry{wd, strings.ToLower(name)}] = true
	}
	return err
}

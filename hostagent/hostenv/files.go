package hostenv

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"volant/internal/fileid"
	"volant/internal/fileio"
)

// recheckAfter is how long the state of the files is trusted without a report of the kernel.
// It does not report what another machine changes on a network file system, nor what is
// mounted over a file.
const recheckAfter = time.Second

// watchAfter is the number of stat calls after which Files begins to use inotify. The exit of
// a process that used it takes about 10 ms longer, and a run may wait for a worker's exit.
const watchAfter = 1000

// Files tells whether files changed, without reading them. Once it is asked often, it checks
// them only after the kernel reported a change, so asking costs one system call. It is safe
// for concurrent use.
type Files struct {
	paths []string

	mu        sync.Mutex // guards what follows
	dirs      map[string]listing
	watch     *watch               // nil at first, and where there is no inotify
	unwatched int                  // stat calls left before the watch begins
	blind     map[string]fileid.ID // files that the kernel reports nothing of
	unsettled map[string]unsettled
	versions  map[string]version // nil unless only contents matter
	rewrites  int                // writes that kept the ID of a file
	buf       []byte
	stamp     uint64
	looked    time.Time
	newest    int64
}

// listing caches the names in a directory while the directory is unchanged.
type listing struct {
	id    fileid.ID
	names []string
}

// unsettled is a file that was seen so soon after a change that another write could keep its ID.
type unsettled struct {
	id      fileid.ID
	content [sha256.Size]byte
}

// NewFiles watches the paths, which need not exist. For a directory it detects added and removed files, and
// with a trailing slash also changes to those files.
func NewFiles(paths ...string) *Files {
	return &Files{paths: paths, dirs: map[string]listing{}, blind: map[string]fileid.ID{}, unsettled: map[string]unsettled{}, unwatched: watchAfter}
}

// NewPolledFiles is NewFiles without inotify, so it also sees a mount over a file at once.
func NewPolledFiles(paths ...string) *Files {
	f := NewFiles(paths...)
	f.unwatched = math.MaxInt
	return f
}

// Stamp returns a number that changes whenever one of the files changes.
func (f *Files) Stamp() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.watch != nil && time.Since(f.looked) < recheckAfter && f.watch.quiet() && f.sameBlind() {
		return f.stamp
	}
	if f.watch == nil && f.unwatched <= 0 {
		f.watch, f.unwatched = newWatch(), watchAfter
	}
	f.look()
	return f.stamp
}

// ChangedSince reports whether any of the files changed after t. A time in the future does not
// count: that file changed before the clock was set back.
func (f *Files) ChangedSince(t time.Time) bool {
	f.Stamp()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.newest > t.UnixNano()
}

// look reads the state of all files. Each is watched first, so that no change is missed.
func (f *Files) look() {
	f.looked = time.Now()
	f.buf, f.newest = f.buf[:0], 0
	clear(f.blind)
	if f.watch != nil {
		clear(f.watch.wanted)
	}
	above := map[string]bool{}
	for _, path := range f.paths {
		dir, deep := strings.CutSuffix(path, "/")
		if f.watch != nil {
			f.watch.coverAbove(dir, above)
		}
		s := f.add(dir, above)
		if !deep || s == (fileid.ID{}) {
			continue
		}
		for _, name := range f.list(dir, s) {
			f.add(name, above)
		}
	}
	sum := sha256.Sum256(binary.AppendVarint(f.buf, int64(f.rewrites)))
	f.stamp = binary.LittleEndian.Uint64(sum[:])
}

func (f *Files) add(path string, above map[string]bool) fileid.ID {
	watched := f.watch != nil && f.watch.cover(path, above)
	s := fileid.Stat(path)
	if f.watch == nil {
		f.unwatched--
	} else if !watched {
		f.blind[path] = s.Key()
	}
	f.compareUnsettled(path, s)
	current := s
	if f.versions != nil {
		s = f.firstID(path, s)
	}
	f.buf = binary.AppendUvarint(binary.AppendUvarint(f.buf, s.Dev), s.Ino)
	for _, n := range []int64{s.Size, s.Mtime, s.Ctime} {
		f.buf = binary.AppendVarint(f.buf, n)
	}
	if s.Ctime > f.newest && s.Ctime <= time.Now().UnixNano() {
		f.newest = s.Ctime
	}
	return current
}

func (f *Files) sameBlind() bool {
	for path, was := range f.blind {
		if fileid.Stat(path) != was {
			return false
		}
	}
	return true
}

// list returns the paths of a directory's entries.
func (f *Files) list(dir string, s fileid.ID) []string {
	if l, ok := f.dirs[dir]; ok && l.id == s {
		return l.names
	}
	l := listing{id: s.Key()}
	entries, _ := os.ReadDir(dir) // of one that may not be read, only its own state is known
	for _, e := range entries {
		l.names = append(l.names, filepath.Join(dir, e.Name()))
	}
	f.dirs[dir] = l
	return l.names
}

// compareUnsettled notices a write that kept the ID of a file, by its content.
func (f *Files) compareUnsettled(path string, id fileid.ID) {
	was, ok := f.unsettled[path]
	delete(f.unsettled, path)
	again, settled := ok && was.id == id, id.Settled()
	if settled && !again {
		return
	}
	now := unsettled{id, sha256.Sum256(content(path))}
	if again && now != was {
		f.rewrites++
	}
	if !settled {
		f.unsettled[path] = now
	}
}

// content returns the start of a regular file or the names in a directory, if they can be read.
func content(path string) []byte {
	var b bytes.Buffer
	if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() {
		_ = fileio.CopyFile(&b, path, 1<<20)
	} else if err == nil && st.IsDir() {
		entries, _ := os.ReadDir(path)
		for _, e := range entries {
			b.WriteString(e.Name() + "/")
		}
	}
	return b.Bytes()
}

package hostenv

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// lookAgain is how long the state of the files is trusted without a report of the kernel.
// It does not report what another machine changes on a network file system, nor what is
// mounted over a file.
const lookAgain = time.Second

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
	watch     *watch           // nil at first, and where there is no inotify
	unwatched int              // stat calls left before the watch begins
	blind     map[string]state // files that the kernel reports nothing of
	buf       []byte
	stamp     uint64
	looked    time.Time
	newest    int64
}

// listing is the names in a directory while the directory is the same.
type listing struct {
	state state
	names []string
}

// state changes with a file: its content, its attributes, or another file in its
// place. The zero state is that of a file that is not there.
type state struct {
	dev, ino uint64
	size     int64
	ctime    int64
}

// NewFiles watches the paths, none of which needs to exist. Of a directory it sees
// which files are there, and with a slash behind its name also what happens to them.
func NewFiles(paths ...string) *Files {
	return &Files{paths: paths, dirs: map[string]listing{}, blind: map[string]state{}, unwatched: watchAfter}
}

// Stamp is another number after any of the files changed. It is the same in every process.
func (f *Files) Stamp() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.watch != nil && time.Since(f.looked) < lookAgain && f.watch.quiet() && f.sameBlind() {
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
	above := map[string]bool{}
	for _, path := range f.paths {
		dir, deep := strings.CutSuffix(path, "/")
		if f.watch != nil {
			f.watch.coverAbove(dir, above)
		}
		s := f.add(dir)
		if !deep || s == (state{}) {
			continue
		}
		for _, name := range f.list(dir, s) {
			f.add(name)
		}
	}
	sum := sha256.Sum256(f.buf)
	f.stamp = binary.LittleEndian.Uint64(sum[:])
}

func (f *Files) add(path string) state {
	watched := f.watch != nil && f.watch.cover(path)
	s := stat(path)
	if f.watch == nil {
		f.unwatched--
	} else if !watched {
		f.blind[path] = s
	}
	f.buf = s.append(f.buf)
	if s.ctime > f.newest && s.ctime <= time.Now().UnixNano() {
		f.newest = s.ctime
	}
	return s
}

func (f *Files) sameBlind() bool {
	for path, was := range f.blind {
		if stat(path) != was {
			return false
		}
	}
	return true
}

// list is the paths of what is in a directory.
func (f *Files) list(dir string, s state) []string {
	if l, ok := f.dirs[dir]; ok && l.state == s {
		return l.names
	}
	l := listing{state: s}
	entries, _ := os.ReadDir(dir) // of one that may not be read, only its own state is known
	for _, e := range entries {
		l.names = append(l.names, filepath.Join(dir, e.Name()))
	}
	f.dirs[dir] = l
	return l.names
}

func stat(path string) state {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return state{}
	}
	return state{uint64(st.Dev), st.Ino, st.Size, st.Ctim.Nano()} //nolint:unconvert // Dev has 32 bits on some machines
}

func (s state) append(b []byte) []byte {
	for _, n := range []uint64{s.dev, s.ino, uint64(s.size), uint64(s.ctime)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

package observe

import (
	"errors"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"volant/internal/inotify"
)

// maxDirty bounds the paths that wait for the next refresh, and those that other processes changed.
const maxDirty = 1 << 16

// event is a change of the entry name in a directory, or of the directory itself if name is empty.
type event struct {
	dir  string // see notifier.add
	name string
	mask int // as inotify has it
	// pid is the writer's, 0 for one outside our PID namespace, or -1 if it is not reported. pidfd is -1 or open.
	pid, pidfd int
}

// notifier is inotify(7) or fanotify(7). Both queue an event before the system call that caused it
// returns, so an empty queue means that nothing changed.
type notifier interface {
	// add watches a directory, and returns the name that its events have for it.
	add(fd int, dir string, fs *unix.Statfs_t) (key string, err error)
	// parse decodes the first event in b and returns its length, or 0 if there is none.
	parse(b []byte) (event, int)
}

// watch collects the kernel's reports on one tree. A nil watch watches nothing.
type watch struct {
	file    *os.File
	source  notifier
	release func()
	wake    chan struct{} // has a value after a window began

	mu        sync.Mutex // guards what follows
	fd        int        // -1 after close
	buf       []byte
	paths     map[string]string // by key
	keys      map[string]string // by path
	dirty     map[string]bool   // true: a directory there may be another one
	lost      bool
	spans     []*span
	writers   writers
	inference *inference        // nil if events name their writers
	foreign   map[string]string // by path, see verdict.who; "/" stands for all

	unidentified map[string]bool // likewise, the paths whose writer had left no trace
}

// newWatch returns nil if root cannot be watched. crowded says that other observers have taken
// the user's share of watches. With identify it prefers fanotify.
func newWatch(root string, p *presence, identify bool) (w *watch, crowded bool) {
	var fs unix.Statfs_t
	if unix.Statfs(root, &fs) != nil || !reportsChanges(&fs) {
		return nil, false
	}
	w = &watch{
		release: func() {}, wake: make(chan struct{}, 1), buf: make([]byte, 4096),
		paths: map[string]string{}, keys: map[string]string{}, dirty: map[string]bool{}, foreign: map[string]string{},
		unidentified: map[string]bool{},
	}
	err := errors.ErrUnsupported
	if identify {
		w.fd, err = openFanotify(root, &fs)
	}
	if err == nil {
		w.source = fanotify{}
	} else {
		var ok bool
		if w.release, ok = p.claim(inotifyShare()); !ok {
			return nil, true
		}
		if w.fd, err = inotify.Open(); err != nil {
			w.release()
			return nil, false
		}
		w.source = inotifySource{}
	}
	w.file = os.NewFile(uintptr(w.fd), "watch") //nolint:gosec // a descriptor is not negative
	go w.listen()                               // ends with close
	return w, false
}

func (w *watch) close() {
	if w == nil {
		return
	}
	w.mu.Lock()
	w.fd = -1
	w.stopIdentifying()
	w.mu.Unlock()
	close(w.wake)
	_ = w.file.Close()
	w.release()
}

// drain reads the queued events and reports whether there were any.
func (w *watch) drain() (some bool) {
	identify := w.hasOpenSpan()
	for range maxDirty / 32 { // a writer may be faster than we are
		n, err := unix.Read(w.fd, w.buf)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if n <= 0 {
			w.lost = w.lost || !errors.Is(err, unix.EAGAIN)
			return some
		}
		some = true
		for b := w.buf[:n]; ; {
			ev, size := w.source.parse(b)
			if size == 0 {
				break
			}
			w.note(ev, identify)
			b = b[size:]
			if ev.pidfd >= 0 {
				_ = unix.Close(ev.pidfd)
			}
		}
	}
	w.lost = true
	return true
}

func (w *watch) note(ev event, identify bool) {
	dir, known := w.paths[ev.dir]
	if ev.mask&unix.IN_Q_OVERFLOW != 0 || !known || len(w.dirty) >= maxDirty {
		w.lost = true
	}
	if ev.mask&unix.IN_Q_OVERFLOW != 0 || len(w.unidentified) >= maxDirty {
		w.unidentified["/"] = true
	}
	if !known {
		return
	}
	path := dir
	if ev.name != "" {
		path = join(dir, ev.name)
	}
	entries := ev.mask&entryEvents != 0
	if len(w.dirty) < maxDirty {
		w.dirty[path] = w.dirty[path] || entries
		if entries && !w.dirty[dir] {
			w.dirty[dir] = false
		}
	}
	switch {
	case !identify:
	case w.inference != nil:
		w.inference.note(path, ev, w.foreign)
	case ev.pid >= 0:
		if v := w.writers.identify(ev.pid, ev.pidfd); v.foreign {
			w.blame(path, v.who)
		} else if v.unknown && !w.unidentified["/"] {
			w.unidentified[path] = true
		}
	}
}

func (w *watch) blame(path, who string) {
	if len(w.foreign) >= maxDirty {
		path = "/"
	}
	w.foreign[path] = who
}

// take returns the paths that changed since the last call, and whether there may be more.
func (w *watch) take() (dirty map[string]bool, lost bool) {
	if w == nil {
		return nil, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	lost, w.lost = w.lost, false
	if len(w.dirty) > 0 {
		dirty, w.dirty = w.dirty, map[string]bool{}
	}
	return dirty, lost
}

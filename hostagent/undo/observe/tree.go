package observe

import (
	"context"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
	"volant/internal/mounts"
	"volant/internal/procs"
)

// rescanAfter is how long the kernel's reports are trusted between sub-tasks. It reports nothing of a
// file that is written through a new hard link in another directory, or through a memory mapping.
const rescanAfter = time.Minute

// tree is the baseline of one tracked directory.
type tree struct {
	dir  string // as configured
	o    *Observer
	user int64

	busy      chan struct{} // full while someone uses the fields after the atomic ones
	busySince atomic.Int64  // nanoseconds since boot, or 0
	scanned   atomic.Int64  // likewise, of the last full scan
	tried     atomic.Int64  // likewise, of the last attempt to watch

	root     string // dir without symbolic links
	rootID   fileid.ID
	entries  map[string]*entry
	blind    map[string]bool // entries of which the kernel may not report a change
	watch    *watch          // nil: everything is scanned
	table    []mounts.Mount  // of the process
	mounts   []string        // the mount points in and above root
	spans    []*span
	closed   bool
	crowded  bool // hundreds of agents share this machine, as in a lab
	frozen   bool // root is on a read-only mount
	identify bool // watch was asked to identify writers
	moved    bool // since the last scan, see locate

	concurrent bool // a program may be running, see postpone
	postponed  map[string]bool

	used, fixed int             // memory, see entry.cost
	largest     int             // the size of compressed content up to which it is kept
	trimmed     bool            // since the last readMissing
	fileBytes   int64           // of the files whose content could be kept
	trimmedAt   int64           // fileBytes after the last trim
	buf         []byte          // see packer
	outdated    map[string]bool // files that were read without their content
}

// span is what a Window knows of one tree. Only the holder of the tree uses the fields after ended.
type span struct {
	uncertainty atomic.Pointer[Uncertainty]

	tree   *tree
	window *Window
	visit  *visit
	begun  bool
	ended  atomic.Bool

	before    map[string]*entry // of the paths that were read again; nil for one that was absent
	news      bool
	skipped   bool
	remounted []string // directories whose files may have been exchanged without being changed
}

func newTree(dir string, o *Observer) *tree {
	return &tree{
		dir: dir, o: o, user: int64(os.Geteuid()), busy: make(chan struct{}, 1), largest: o.limits.content,
		entries: map[string]*entry{}, blind: map[string]bool{}, postponed: map[string]bool{}, outdated: map[string]bool{},
	}
}

// run calls f with exclusive access to the tree, and reports whether f has returned. It gives up on a file
// system that is slow or does not answer, and does not wait again until that call has returned.
func (t *tree) run(ctx context.Context, f func()) bool {
	wait := t.o.limits.wait
	if since := t.busySince.Load(); since != 0 && time.Duration(sinceBoot()-since) > wait {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	select {
	case t.busy <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	select {
	case <-t.start(f):
		return true
	case <-ctx.Done():
		return false
	}
}

// start calls f in a goroutine, and then frees the tree, which the caller has taken.
func (t *tree) start(f func()) <-chan struct{} {
	done := make(chan struct{})
	t.busySince.Store(sinceBoot())
	go func() {
		f()
		t.busySince.Store(0)
		<-t.busy
		close(done)
	}()
	return done
}

func recent(at int64) bool { return at != 0 && time.Duration(sinceBoot()-at) < rescanAfter }

func (t *tree) stale() bool { return !recent(t.scanned.Load()) }

func (t *tree) warm() {
	if !t.stale() || recent(t.tried.Load()) {
		return
	}
	select {
	case t.busy <- struct{}{}:
		t.start(func() {
			t.concurrent = true
			if t.mustNotTouch() {
				return
			}
			t.prepare()
			if !t.crowded {
				defer procs.All()() // beside the sub-task, not in turns with it
				t.refresh(true)
			}
		})
	default:
	}
}

func (t *tree) close() {
	go func() { // ends when the tree is free; closing a watch takes milliseconds
		t.busy <- struct{}{}
		t.watch.close()
		t.watch, t.closed = nil, true
		t.remove(t.root)
		<-t.busy
	}()
}

func (t *tree) begin(s *span) {
	overlap := s.visit.check()
	alone := overlap.all == ""
	t.concurrent = !alone
	if t.mustNotTouch() {
		s.skipped = true
		return
	}
	// All those agents would scan the same directory, only to report the others' changes.
	t.prepare()
	if t.crowded && (!alone || overlap.shared && unix.Access(t.root, unix.W_OK) != nil) {
		s.skipped = true
		return
	}
	t.refresh(s.window.task.NoFastPaths || t.stale())
	if len(t.spans) == 0 {
		t.readMissing()
	}
	t.spans = append(t.spans, s)
	t.watch.addSpan(s, alone && (t.fileBytes > 0 || t.entries[t.root] != nil && t.entries[t.root].mutable))
}

// collect returns the changes of a span so far, and whether anything was read since the last call.
func (t *tree) collect(s *span, last bool) ([]resource.Observation, bool) {
	if s.skipped {
		return nil, false
	}
	if last {
		defer func() {
			s.ended.Store(true)
			t.watch.leave()
		}()
	}
	t.concurrent = !last || s.visit.check().all != ""
	if !t.mustNotTouch() {
		t.prepare()
		t.refresh(last && s.window.task.NoFastPaths)
	}
	overlap, news := s.visit.check(), s.news
	s.news = false
	if last {
		s.uncertainty.Store(t.uncertainty(overlap.all))
	}
	if len(s.before) == 0 || !last && !news {
		return nil, false
	}
	return t.difference(s, overlap, t.watch.foreignChanges()), news
}

// prepare comes before refresh. It finds the tracked directory, and starts to watch it.
func (t *tree) prepare() {
	t.spans = slices.DeleteFunc(t.spans, func(s *span) bool { return s.ended.Load() })
	moved := t.locate()
	if t.watch != nil && !t.identify && !t.frozen && len(t.spans) == 0 {
		go t.watch.close() // ends within milliseconds
		t.watch, moved = nil, true
	}
	if t.watch == nil && !t.closed && len(t.spans) == 0 && (moved || !recent(t.tried.Load())) {
		t.tried.Store(sinceBoot())
		t.identify = !t.frozen // a user may have only 128 fanotify groups
		t.watch, t.crowded = newWatch(t.root, t.o.presence, t.identify)
		moved = moved || t.watch != nil
	}
	t.moved = t.moved || moved
}

// refresh brings the baseline up to date, by scanning everything if all is set or the kernel's reports do not suffice.
func (t *tree) refresh(all bool) {
	moved := t.moved
	t.moved = false
	dirty, lost := t.watch.take()
	if all || moved || lost || t.watch == nil {
		t.update(t.root, how{deep: true, rewatch: moved || lost})
		t.scanned.Store(sinceBoot())
	}
	// A directory comes before its entries, so that no path is reached through a new symbolic link.
	for _, path := range slices.Sorted(maps.Keys(dirty)) {
		if t.entries[path] != nil {
			t.update(path, how{force: true, deep: dirty[path], rewatch: dirty[path]})
		}
	}
	t.catchUp()
	for _, path := range slices.Sorted(maps.Keys(t.blind)) {
		if t.entries[path] != nil {
			t.update(path, how{})
		}
	}
}

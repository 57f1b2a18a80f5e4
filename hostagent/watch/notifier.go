package watch

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
	"volant/internal/inotify"
	"volant/internal/mounts"
)

// Events of inotify. A write through a memory mapping is reported only when the file is closed.
const (
	selfEvents  = unix.IN_ATTRIB | unix.IN_MOVE_SELF | unix.IN_DELETE_SELF
	entryEvents = selfEvents | unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVED_FROM | unix.IN_MOVED_TO
	writeEvents = unix.IN_MODIFY | unix.IN_CLOSE_WRITE
)

// Names of marks that no directory entry has.
const (
	anyEntry = "/"
	itself   = "."
)

const errLimit = unwatched("the inotify limits are reached")

// source is an inotify watch, or the connection to systemd.
type source struct {
	wd        int
	path      string // of a directory, when it was last added
	events    uint32
	file      bool
	hit, kept uint64 // the round of the last event that concerns all its marks, and of the last sweep
}

type markKey struct {
	source *source
	name   string
}

// mark is a name in a source on which resources depend.
type mark struct {
	source    *source
	hit, kept uint64
	id        fileid.ID // of the file with that name, when it had state
	state     digest
}

// notifier turns events into hits of marks.
type notifier struct {
	fd      int
	limit   int // the user's watches, of which other programs need their share
	sources map[int]*source
	bus     *source
	marks   map[markKey]*mark
	mounts  map[mounts.Mount]int
	units   bool // bus has marks

	round, sweeps    uint64
	anyHit, overflow bool // in this round
}

func newNotifier() *notifier {
	n := &notifier{fd: -1, sources: map[int]*source{}, bus: &source{}, marks: map[markKey]*mark{}, round: 1}
	text, _ := os.ReadFile("/proc/sys/fs/inotify/max_user_watches")
	var err error
	if n.limit, err = strconv.Atoi(strings.TrimSpace(string(text))); err != nil {
		n.limit = 8192 // the least default of kernels
	}
	n.readMounts()
	return n
}

// add watches a path, whose last part must not be a link, for more events.
func (n *notifier) add(path string, events uint32) (*source, error) {
	if n.fd < 0 {
		fd, err := inotify.Open()
		if err != nil {
			return nil, errLimit
		}
		n.fd = fd
	}
	wd, err := inotify.Add(n.fd, path, events|unix.IN_MASK_ADD|unix.IN_DONT_FOLLOW|unix.IN_EXCL_UNLINK)
	switch {
	case errors.Is(err, unix.ENOSPC):
		return nil, errLimit
	case absent(err): // it was there a moment ago
		return nil, errBusy
	case err != nil:
		return nil, err
	}
	s := n.sources[wd]
	if s == nil {
		s = &source{wd: wd, file: events&unix.IN_ONLYDIR == 0}
		if len(n.sources) >= n.limit/2 {
			n.remove(s)
			return nil, errLimit
		}
		n.sources[wd] = s
	}
	s.events |= events
	if !s.file {
		s.path = path
	}
	return s, nil
}

func (n *notifier) remove(s *source) {
	_ = inotify.Remove(n.fd, s.wd) // it fails if the file is gone
	delete(n.sources, s.wd)
}

func (n *notifier) mark(s *source, name string) *mark {
	m := n.marks[markKey{s, name}]
	if m == nil {
		m = &mark{source: s}
		n.marks[markKey{s, strings.Clone(name)}] = m
	}
	return m
}

// hit notes an event. Without a name it concerns the source itself.
func (n *notifier) hit(s *source, name string) {
	if name == "" {
		s.hit, n.anyHit = n.round, true
		return
	}
	for _, name := range []string{name, anyEntry} {
		if m := n.marks[markKey{s, name}]; m != nil {
			m.hit, n.anyHit = n.round, true
		}
	}
}

func (n *notifier) wasHit(m *mark) bool { return m.hit == n.round || m.source.hit == n.round }

func (n *notifier) nextRound() { n.round, n.anyHit, n.overflow = n.round+1, false, false }

// read takes the queued events, and reports whether there were any.
func (n *notifier) read() (events bool) {
	var buffer [16 << 10]byte
	for range 256 { // a flood must not keep the caller from comparing
		size, _ := unix.Read(n.fd, buffer[:])
		if size <= 0 {
			break
		}
		events = true
		b := buffer[:size]
		for e, length := inotify.Decode(b); length > 0; e, length = inotify.Decode(b) {
			if e.Mask&unix.IN_Q_OVERFLOW != 0 {
				n.anyHit, n.overflow = true, true
			} else if s := n.sources[e.WD]; s != nil {
				n.hit(s, string(e.Name))
			}
			b = b[length:]
		}
	}
	return events
}

// readMounts hits the names at which something was mounted or unmounted since the last call.
func (n *notifier) readMounts() {
	now := map[mounts.Mount]int{}
	for _, m := range mounts.All() {
		now[m]++
	}
	names := map[string][]string{}
	for _, table := range []map[mounts.Mount]int{now, n.mounts} {
		for m := range table {
			if now[m] != n.mounts[m] {
				dir := filepath.Dir(m.Point)
				names[dir] = append(names[dir], filepath.Base(m.Point))
			}
		}
	}
	n.mounts = now
	for _, s := range n.sources {
		for _, name := range names[s.path] {
			n.hit(s, name)
		}
	}
}

// sweep removes the marks that each does not pass to keep, and the watches without marks.
func (n *notifier) sweep(each func(keep func(...*mark))) {
	n.sweeps++
	each(func(marks ...*mark) {
		for _, m := range marks {
			m.kept, m.source.kept = n.sweeps, n.sweeps
		}
	})
	maps.DeleteFunc(n.marks, func(_ markKey, m *mark) bool { return m.kept != n.sweeps })
	for _, s := range n.sources {
		if s.kept != n.sweeps {
			n.remove(s)
		}
	}
	n.units = n.bus.kept == n.sweeps
}

func absent(err error) bool { return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) }

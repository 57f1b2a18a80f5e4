package observe

import (
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"sync"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
)

// presence tells whether sub-tasks overlap, in this process or any other of the host.
//
// Processes of different users share no writable file, but each can take read locks on the root
// directory and test for the others'. A tracked directory has a range of offsets there, which stand
// for the time since boot. A process locks the whole range while it has a sub-task, and afterward
// keeps the part up to that sub-task's end. So a lock after the start of a sub-task means overlap.
// The kernel releases the locks of a process that dies.
type presence struct {
	mu     sync.Mutex // guards what follows, and every visit
	fd     int        // of the root directory; -1 until it is needed
	host   uint64     // tells apart containers that share their root directory
	visits map[string][]*visit
}

// A range has 2^timeBits offsets of lockTick nanoseconds each, which last for 11 years.
const (
	timeBits = 45
	lockTick = 10_000
	ranges   = 1<<(63-timeBits) - 2 // besides the first, which is for claims
)

// visit is one sub-task in one tracked directory.
type visit struct {
	p       *presence
	dir     string
	base    int64  // the first offset of the directory's range
	start   int64  // nanoseconds since boot
	overlap string // why its changes may be another's
}

const overlapped = "another task, run or background job was active at the same time"

func newPresence() *presence { return &presence{fd: -1, visits: map[string][]*visit{}} }

func sinceBoot() int64 {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) // cannot fail for this clock
	return ts.Nano()
}

// lock does one operation on a range. For F_OFD_GETLK it reports whether another process has a lock there.
func (p *presence) lock(op int, kind int16, from, to int64) (taken bool, err error) {
	l := unix.Flock_t{Type: kind, Whence: io.SeekStart, Start: from, Len: to - from}
	err = unix.FcntlFlock(uintptr(p.fd), op, &l) //nolint:gosec // -1 fails with EBADF
	return l.Type != unix.F_UNLCK, err
}

func (p *presence) open() {
	if p.fd < 0 {
		p.fd, _ = unix.Open("/", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0) // else every lock fails
		p.host = fileid.Stat("/etc").Dev
	}
}

func (p *presence) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fd >= 0 {
		_ = unix.Close(p.fd)
		p.fd = -1
	}
}

func (p *presence) active(dir string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.visits[dir]) > 0
}

func (p *presence) enter(dir string) *visit {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open()
	h := fnv.New32a()
	_, _ = fmt.Fprint(h, p.host, dir)
	v := &visit{p: p, dir: dir, base: int64(1+h.Sum32()%ranges) << timeBits, start: sinceBoot()}
	for _, other := range p.visits[dir] {
		other.overlap, v.overlap = overlapped, overlapped
	}
	p.visits[dir] = append(p.visits[dir], v)
	_, _ = p.lock(unix.F_OFD_SETLK, unix.F_RDLCK, v.base, v.base+1<<timeBits) // check reports a failure
	return v
}

// check returns why the changes since the start may be another sub-task's, or "".
func (v *visit) check() string {
	v.p.mu.Lock()
	defer v.p.mu.Unlock()
	if v.overlap == "" {
		if taken, err := v.p.lock(unix.F_OFD_GETLK, unix.F_WRLCK, v.base+v.start/lockTick, v.base+1<<timeBits); err != nil {
			v.overlap = "other runs on this host cannot be detected: " + err.Error()
		} else if taken {
			v.overlap = overlapped
		}
	}
	return v.overlap
}

func (v *visit) leave() {
	p := v.p
	p.mu.Lock()
	defer p.mu.Unlock()
	var rest []*visit
	for _, other := range p.visits[v.dir] {
		if other != v {
			rest = append(rest, other)
		}
	}
	if p.visits[v.dir] = rest; len(rest) == 0 {
		delete(p.visits, v.dir)
		_, _ = p.lock(unix.F_OFD_SETLK, unix.F_UNLCK, v.base+sinceBoot()/lockTick, v.base+1<<timeBits) // else others stay careful
	}
}

// claim takes one of n places that the processes of this user share, if it finds a free one.
func (p *presence) claim(n int) (release func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open()
	const places = 1 << 12
	for range 8 {
		at := int64(uint32(unix.Geteuid()))*places + rand.Int64N(int64(max(1, min(n, places)))) //nolint:gosec // no secret
		if taken, err := p.lock(unix.F_OFD_GETLK, unix.F_WRLCK, at, at+1); err == nil && !taken {
			_, _ = p.lock(unix.F_OFD_SETLK, unix.F_RDLCK, at, at+1)
			return func() {
				p.mu.Lock()
				defer p.mu.Unlock()
				_, _ = p.lock(unix.F_OFD_SETLK, unix.F_UNLCK, at, at+1)
			}, true
		}
	}
	return nil, false
}

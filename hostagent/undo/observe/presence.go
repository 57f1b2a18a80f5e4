package observe

import (
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
)

// presence tells whether sub-tasks overlap, in this process or any other of the host.
//
// Each process takes read locks on a directory and tests for the others'. A tracked directory has a
// range of offsets there, which stand for the time since boot. A process locks the whole range while
// it has a sub-task, and afterward keeps the part up to that sub-task's end. So a lock after the
// start of a sub-task means overlap. The kernel releases the locks of a process that dies.
//
// The processes of one user do so on a directory that only they can open. All users also do so on
// the root directory, where any local user can take a lock. Those locks are believed only for files
// that other users can change anyway, or if root confirms that it had a sub-task (see markRoot).
type presence struct {
	own      string // see Options.Private
	rootHome string

	mu      sync.Mutex // guards what follows, and every visit
	public  int        // descriptor of the root directory; -1 until it is needed
	private int        // -1 if there is none; then all locks are believed
	host    uint64     // tells apart containers that share their root directory
	visits  map[string][]*visit
}

// A range has 2^timeBits offsets of lockTick nanoseconds each, which last for 11 years.
const (
	timeBits = 45
	lockTick = 10_000
	ranges   = 1<<(63-timeBits) - 2 // besides the first, which is for claims and busyOffset
)

// visit is one sub-task in one tracked directory.
type visit struct {
	p       *presence
	dir     string
	base    int64 // the first offset of the directory's range
	start   int64 // nanoseconds since boot
	started time.Time
	overlap overlap
}

// overlap says why the changes of a sub-task may be another's.
type overlap struct {
	all    string // or ""
	shared bool   // another user claims to have been active
}

const overlapped = "another task, run or background job was active at the same time"

func newPresence(own string) *presence {
	return &presence{own: own, rootHome: rootHome, public: -1, private: -1, visits: map[string][]*visit{}}
}

func sinceBoot() int64 {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) // cannot fail for this clock
	return ts.Nano()
}

// setLock takes or releases a read lock. locked reports a descriptor that does not work.
func setLock(fd int, kind int16, from, to int64) {
	if fd >= 0 {
		_ = unix.FcntlFlock(uintptr(fd), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Whence: io.SeekStart, Start: from, Len: to - from})
	}
}

// locked reports whether another process has a lock in a range.
func locked(fd int, from, to int64) (bool, error) {
	l := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart, Start: from, Len: to - from}
	err := unix.FcntlFlock(uintptr(fd), unix.F_OFD_GETLK, &l) //nolint:gosec // -1 fails with EBADF
	return err == nil && l.Type != unix.F_UNLCK, err
}

func (p *presence) open() {
	if p.public < 0 {
		p.public, _ = unix.Open("/", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0) // else every lock fails
		p.host = fileid.Stat("/etc").Dev
		if p.private < 0 {
			p.private = openPrivate(p.own)
		}
	}
}

func (p *presence) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, fd := range []*int{&p.public, &p.private} {
		if *fd >= 0 {
			_ = unix.Close(*fd)
			*fd = -1
		}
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
	v := &visit{p: p, dir: dir, base: int64(1+h.Sum32()%ranges) << timeBits, start: sinceBoot(), started: time.Now()}
	for _, other := range p.visits[dir] {
		other.overlap.all, v.overlap.all = overlapped, overlapped
	}
	if len(p.visits) == 0 {
		p.markRoot(true)
	}
	p.visits[dir] = append(p.visits[dir], v)
	setLock(p.private, unix.F_RDLCK, v.base, v.base+1<<timeBits)
	setLock(p.public, unix.F_RDLCK, v.base, v.base+1<<timeBits)
	return v
}

// check returns why the changes since the start may be another sub-task's.
func (v *visit) check() overlap {
	p := v.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if v.overlap.all != "" {
		return v.overlap
	}
	from, to := v.base+v.start/lockTick, v.base+1<<timeBits
	claimed, err := locked(p.public, from, to)
	v.overlap.shared = v.overlap.shared || claimed
	certain := v.overlap.shared && (p.private < 0 || p.rootWasBusy(v.started))
	if err == nil && !certain && p.private >= 0 {
		certain, err = locked(p.private, from, to)
	}
	if err != nil {
		v.overlap.all = "other runs on this host cannot be detected: " + err.Error()
	} else if certain {
		v.overlap.all = overlapped
	}
	return v.overlap
}

func (v *visit) leave() {
	p := v.p
	p.mu.Lock()
	defer p.mu.Unlock()
	p.visits[v.dir] = slices.DeleteFunc(p.visits[v.dir], func(other *visit) bool { return other == v })
	if len(p.visits[v.dir]) > 0 {
		return
	}
	delete(p.visits, v.dir)
	now := v.base + sinceBoot()/lockTick
	setLock(p.private, unix.F_UNLCK, now, v.base+1<<timeBits)
	setLock(p.public, unix.F_UNLCK, now, v.base+1<<timeBits)
	if len(p.visits) == 0 {
		p.markRoot(false)
	}
}

// claim takes one of n places that the processes of this user share, if it finds a free one.
func (p *presence) claim(n int) (release func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open()
	fd := &p.public // the agents of another user have no common directory
	if unix.Geteuid() == 0 && p.private >= 0 {
		fd = &p.private
	}
	const places = 1 << 12
	for range 8 {
		at := int64(uint32(unix.Geteuid()))*places + rand.Int64N(int64(max(1, min(n, places)))) //nolint:gosec // no secret
		if taken, err := locked(*fd, at, at+1); err == nil && !taken {
			setLock(*fd, unix.F_RDLCK, at, at+1)
			return func() {
				p.mu.Lock()
				defer p.mu.Unlock()
				setLock(*fd, unix.F_UNLCK, at, at+1)
			}, true
		}
	}
	return nil, false
}

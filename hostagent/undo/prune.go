package undo

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/lockout/gate"
	"volant/wire"
)

const (
	// armedFor is how long after its last change an armed run is kept whatever the limits say.
	armedFor = wire.MaxLockout + time.Hour
	// Runs are reported as expired, instead of unknown, within these bounds.
	markersFor = 90 * 24 * time.Hour
	maxMarkers = 2000
	// expireEvery bounds the wait for the next expiry, as the clock may be set and other processes add runs.
	expireEvery = 6 * time.Hour
	// maxDiskReserve bounds the twentieth of the file system that old content never takes.
	maxDiskReserve = 256 << 20
)

var errDiskFull = errors.New("the disk of the undo store is almost full")

// margin is what a write must leave free. With the zero value, it may use everything.
type margin struct {
	content bool  // old content leaves room for the records of the run, and for other users of the disk
	store   int64 // bytes for the end of the sub-task
	disk    int64 // bytes that the sub-task is about to write
}

// reserve makes room for n bytes of old content.
func (l *runLog) reserve(n int64, m margin) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return errRemoved
	}
	defer l.dir.lock()()
	return l.admit(n, m)
}

// admit removes older runs until n more bytes fit. It removes none for what can never fit. The caller holds both locks.
func (l *runLog) admit(n int64, m margin) error {
	need := n + m.store
	if m.content {
		need += l.maxBytes / 16
	}
	tooLarge := func() error { return fmt.Errorf("the undo store would exceed undo_max_size (%d bytes)", l.maxBytes) }
	if l.size+need > l.maxBytes {
		return tooLarge()
	}
	var fsys unix.Statfs_t
	if m.content && unix.Fstatfs(l.dir.fd, &fsys) == nil && fsys.Blocks > 0 {
		block := int64(fsys.Bsize)                                                                //nolint:unconvert // the type depends on the system
		if int64(fsys.Bavail)*block-n-m.disk < min(int64(fsys.Blocks)*block/20, maxDiskReserve) { //nolint:gosec // far smaller
			return errDiskFull
		}
	}
	// Other runs may be growing, too.
	if l.others+l.size+need > l.maxBytes || l.size-l.countedAt > l.maxBytes/64 {
		l.count(need)
	}
	if l.others+l.size+need > l.maxBytes {
		return tooLarge()
	}
	return nil
}

// count measures the other logs, after removing those that are too old or in the way of need bytes.
func (l *runLog) count(need int64) {
	logs := slices.DeleteFunc(l.dir.list(logSuffix), func(f listed) bool { return f.name == l.name })
	l.others, l.countedAt = 0, l.size
	for _, f := range logs {
		l.others += f.size
	}
	for _, f := range logs {
		if (time.Since(f.modified) > l.maxAge || l.others+l.size+need > l.maxBytes) && l.dir.expire(f) {
			l.others -= f.size
		}
	}
}

// listed is a file of a store.
type listed struct {
	name     string // without the suffix
	size     int64
	modified time.Time
}

// list returns the files with a suffix, the oldest first.
func (d *directory) list(suffix string) (files []listed) {
	fd, err := unix.Openat(d.fd, ".", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	dir := os.NewFile(uintptr(fd), ".")
	defer dir.Close() //nolint:errcheck // only read
	names, _ := dir.Readdirnames(-1)
	for _, name := range names {
		var st unix.Stat_t
		if base, ok := strings.CutSuffix(name, suffix); ok && unix.Fstatat(d.fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil {
			files = append(files, listed{base, st.Size, time.Unix(st.Mtim.Unix())})
		}
	}
	slices.SortFunc(files, func(a, b listed) int { return a.modified.Compare(b.modified) })
	return files
}

// expire removes a log unless its run is in progress or armed. The caller holds the lock.
func (d *directory) expire(log listed) bool {
	if d.has(log.name+armedSuffix) && (time.Since(log.modified) < armedFor || gate.AnyArmed()) { // the clock may have been set
		return false
	}
	if f, err := d.open(log.name+logSuffix, unix.O_RDWR); err == nil {
		defer f.Close() //nolint:errcheck // only locked
		if errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
			return false
		}
	}
	marked := d.mark(log.name+expiredSuffix) == nil
	if d.remove(log.name+logSuffix) != nil {
		return false
	}
	if !marked {
		_ = d.mark(log.name + expiredSuffix) // there is room now
	}
	_ = d.remove(log.name + armedSuffix)
	_ = d.remove(log.name + incompleteSuffix)
	_ = d.remove(log.name + dueSuffix)
	return true
}

// Expire removes the runs that are older than their maximum age. It returns the time until the
// next one is, and whether the store has any left.
func (s *Store) Expire() (next time.Duration, more bool) {
	d, err := s.openDir(false)
	if err != nil {
		return 0, false
	}
	defer d.close()
	defer d.lock()()
	for _, log := range d.list(logSuffix) {
		maxAge := defaultMaxAge
		if f, err := d.open(log.name+logSuffix, unix.O_RDONLY); err == nil {
			_, maxAge, _ = readHeader(f)
			_ = f.Close()
		}
		left := maxAge - time.Since(log.modified)
		if left <= 0 {
			if d.expire(log) {
				continue
			}
			left = time.Hour
		}
		if !more || left < next {
			next, more = left, true
		}
	}
	for _, suffix := range []string{expiredSuffix, incompleteSuffix} {
		markers := d.list(suffix)
		for i, m := range markers {
			if (time.Since(m.modified) > markersFor || len(markers)-i > maxMarkers) && !d.has(m.name+logSuffix) {
				_ = d.remove(m.name + suffix)
			}
		}
	}
	return next, more
}

// expireIn schedules Expire, unless it is due earlier.
func (s *Store) expireIn(wait time.Duration) {
	wait = min(wait, expireEvery)
	at := time.Now().Add(wait)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.expiry != nil && s.expiryAt.Before(at) {
		return
	}
	if s.expiry != nil {
		s.expiry.Stop()
	}
	s.expiryAt, s.expiry = at, time.AfterFunc(wait, func() {
		s.mu.Lock()
		s.expiry = nil
		s.mu.Unlock()
		if next, more := s.Expire(); more {
			s.expireIn(next)
		}
	})
}

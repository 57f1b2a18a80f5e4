package undo

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/lockout/gate"
	"volant/internal/filelock"
	"volant/wire"
)

const (
	// armedFor is how long after its last change an armed run is kept if its guard is not known.
	armedFor = wire.MaxLockout + time.Hour
	// maxFiles bounds the listing of a store.
	maxFiles = 1 << 18
)

// listed is a file of a store.
type listed struct {
	name     string
	size     int64
	modified time.Time
}

func (d *directory) names() []string {
	fd, err := unix.Openat(d.fd, ".", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	dir := os.NewFile(uintptr(fd), ".")
	defer dir.Close() //nolint:errcheck // only read
	names, _ := dir.Readdirnames(maxFiles)
	return names
}

// stat returns the files among names that have a suffix, the oldest first.
func (d *directory) stat(names []string, suffix string) (files []listed) {
	for _, name := range names {
		var st unix.Stat_t
		if base, ok := strings.CutSuffix(name, suffix); ok && unix.Fstatat(d.fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil {
			files = append(files, listed{base, st.Size, time.Unix(st.Mtim.Unix())})
		}
	}
	slices.SortFunc(files, func(a, b listed) int { return a.modified.Compare(b.modified) })
	return files
}

// list returns the files with a suffix, the oldest first. Their names lack the suffix.
func (d *directory) list(suffix string) []listed { return d.stat(d.names(), suffix) }

// storedRun is the log of a run and its content files.
type storedRun struct {
	listed
	contents       []listed // with their whole names
	armed, rollout bool     // it has that marker
}

func (r *storedRun) total() int64 {
	size := r.size
	for _, c := range r.contents {
		size += c.size
	}
	return size
}

// runs returns the runs of the store, the oldest first. It removes content files without a log, which
// 0.3.0 leaves when it removes a run. The caller holds the lock.
func (d *directory) runs() []*storedRun {
	names := d.names()
	var all []*storedRun
	byName := map[string]*storedRun{}
	for _, log := range d.stat(names, logSuffix) {
		byName[log.name] = &storedRun{listed: log}
		all = append(all, byName[log.name])
	}
	for _, c := range d.stat(names, contentSuffix) {
		c.name += contentSuffix
		log, _, _ := strings.Cut(c.name, ".")
		if r := byName[log]; r != nil {
			r.contents = append(r.contents, c)
		} else if !d.has(log + logSuffix) {
			d.removeContent(c.name)
		}
	}
	for _, name := range names {
		log, suffix, _ := strings.Cut(name, ".")
		if r := byName[log]; r != nil {
			r.armed = r.armed || "."+suffix == armedSuffix
			r.rollout = r.rollout || "."+suffix == rolloutSuffix
		}
	}
	return all
}

// markWith creates a marker that names its owner. On a full disk it stays empty, and protects the run for the longest time.
func (d *directory) markWith(name, owner string) error {
	f, err := d.open(name, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
	if err != nil {
		return err
	}
	_, _ = f.WriteString(owner)
	return f.Close()
}

func (d *directory) markedBy(name string) string {
	f, err := d.open(name, unix.O_RDONLY)
	if err != nil {
		return ""
	}
	defer f.Close() //nolint:errcheck // only read
	owner, _ := io.ReadAll(io.LimitReader(f, wire.MaxText))
	return string(owner)
}

// keptForGuard reports whether a lockout guard may still revert the run.
func (d *directory) keptForGuard(r *storedRun) bool {
	if !r.armed {
		return false
	}
	if dir := gate.Dir(d.markedBy(r.name + armedSuffix)); dir != "" {
		_, err := os.Lstat(dir)
		return !errors.Is(err, fs.ErrNotExist)
	}
	return time.Since(r.modified) < armedFor || gate.AnyArmed() // the clock may have been set
}

func (r *storedRun) keptForRollout() bool {
	return r.rollout && time.Since(r.modified) < wire.MaxRollout
}

// pinned reports whether nothing of a run may be removed.
func (d *directory) pinned(r *storedRun) bool {
	return r.keptForRollout() || d.keptForGuard(r) || d.isOpen(r.name)
}

// use reports whether a run is in progress, and whether an undo reads it. The caller holds the lock.
func (d *directory) use(r *storedRun) (open, read bool) {
	f, err := d.open(r.name+logSuffix, unix.O_RDWR)
	if err != nil {
		return false, false
	}
	defer f.Close() //nolint:errcheck // only locked
	open = errors.Is(filelock.TryLock(f), unix.EWOULDBLOCK)
	_ = filelock.Unlock(f) // a process that is being started may have a copy of f
	return open, beingRead(f)
}

// limits returns the limits with which a run was recorded. Logs of 0.3.0 have no size limit, and get the default.
func (d *directory) limits(r *storedRun) (maxAge time.Duration, maxBytes int64) {
	f, err := d.open(r.name+logSuffix, unix.O_RDONLY)
	if err != nil {
		return defaultMaxAge, defaultMaxBytes
	}
	defer f.Close() //nolint:errcheck // only read
	_, maxAge, _ = readHeader(f)
	var first head
	key, ok := (&scanner{file: f, size: min(r.size, chunkSize)}).frameAt(headerSize)
	if !ok || decoder().Unmarshal(key.plain, &first) != nil || first.MaxBytes <= 0 {
		return maxAge, defaultMaxBytes
	}
	return maxAge, first.MaxBytes
}

// expire removes a run unless it is pinned or in progress. The caller holds the lock.
func (d *directory) expire(r *storedRun) bool {
	if open, _ := d.use(r); open || d.pinned(r) {
		return false
	}
	marked := d.markExpired(r.name)
	if d.remove(r.name+logSuffix) != nil {
		return false
	}
	for _, c := range r.contents {
		d.removeContent(c.name)
	}
	if !marked {
		d.markExpired(r.name) // there is room now
	}
	for _, suffix := range []string{armedSuffix, rolloutSuffix, incompleteSuffix, dueSuffix, journalSuffix, openSuffix} {
		_ = d.remove(r.name + suffix)
	}
	return true
}

// markExpired opens nothing, since root also calls it in the stores of other users.
func (d *directory) markExpired(name string) bool {
	err := unix.Mknodat(d.fd, name+expiredSuffix, unix.S_IFREG|0o600, 0)
	return err == nil || errors.Is(err, unix.EEXIST)
}

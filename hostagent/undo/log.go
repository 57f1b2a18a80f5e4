package undo

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/system"
	"volant/internal/agenthome"
	"volant/internal/filelock"
	"volant/wire"
)

// syncAfter is how long what was appended to the log of a run that is not armed may wait for the disk.
const syncAfter = time.Second

// runLog appends to the log of one run on one host. While it is open, a shared lock on the file
// keeps other processes from removing it.
type runLog struct {
	store   *Store
	name    string
	users   int
	session string

	startedFirewall atomic.Bool // see noteLaterRules

	mu         sync.Mutex // guards what follows
	dir        *directory
	file       *os.File
	key        *dataKey
	recipients []string // to which key is wrapped
	maxAge     time.Duration
	maxBytes   int64
	armed      bool
	guard      string          // in the marker with armedSuffix
	rollout    string          // likewise, with rolloutSuffix
	size       int64           // of the file, after this process last wrote to it
	others     int64           // bytes of the other files that count toward maxBytes
	unrelated  int64           // bytes of the runs with another limit
	grown      int64           // bytes written since those were counted
	listed     bool            // the directory was synced
	gap        bool            // incompleteSuffix is still to be created
	unsynced   map[string]bool // content files
	syncing    *time.Timer
}

func limitsOf(scope *wire.UndoScope) (maxAge time.Duration, maxBytes int64) {
	maxAge, maxBytes = defaultMaxAge, defaultMaxBytes
	if scope.MaxAge > 0 {
		maxAge = time.Duration(min(scope.MaxAge, math.MaxInt32)) * time.Second
	}
	if scope.MaxBytes > 0 {
		maxBytes = scope.MaxBytes
	}
	return maxAge, maxBytes
}

// open opens the file, unless it is open. The caller holds mu.
func (l *runLog) open(create bool) (err error) {
	if l.file != nil {
		return nil
	}
	if l.dir == nil {
		if l.dir, err = l.store.openDir(create); err != nil {
			return err
		}
	}
	flags := unix.O_RDWR
	if create {
		flags |= unix.O_CREAT
	}
	unlock := l.dir.lock()
	if l.file, err = l.dir.open(l.name+logSuffix, flags); err == nil {
		_ = filelock.LockShared(l.file) // the exclusive one needs the directory's lock
	}
	unlock()
	if errors.Is(err, fs.ErrNotExist) { // the directory may have been removed, too
		l.closeFiles()
	}
	return err
}

// protect keeps an existing log from being removed.
func (l *runLog) protect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.open(false) // reading it reports the error
}

// prepare returns the key for a sub-task's frames, after storing it for the scope's recipients.
// With a new key, it stores what readRunning returns.
func (l *runLog) prepare(scope *wire.UndoScope, readRunning func() *system.Running) (_ *dataKey, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxAge, l.maxBytes = limitsOf(scope)
	if err := l.open(true); err != nil {
		return nil, err
	}
	l.markGap()
	if err := l.pin(scope); err != nil {
		return nil, err
	}
	if l.key == nil {
		if login := l.store.login; login != "" {
			_ = l.dir.markWith(login+agenthome.LoginSuffix, "") // the data is useful without it
		}
		if l.key, err = newKey(); err != nil {
			return nil, err
		}
		unlock := l.dir.lock()
		l.count(0, false)
		unlock()
	}
	all := slices.Clip(l.recipients)
	for _, r := range scope.Recipients {
		if !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	if len(all) == 0 || len(all) > len(l.recipients) {
		wrapped, err := l.key.wrap(scope.Run, scope.Host, all)
		if err == nil {
			running := encode(readRunning())
			err = l.write(appendFrame(nil, &head{Kind: frameKey, Key: l.key.id, Wrapped: wrapped, MaxBytes: l.maxBytes}, l.key, running), margin{})
		}
		if err != nil {
			return nil, err
		}
		l.recipients = all
	}
	return l.key, nil
}

// pin keeps the run from being removed while a guard or a rollout may undo it. The caller holds mu.
func (l *runLog) pin(scope *wire.UndoScope) error {
	if scope.Armed && (!l.armed || l.guard != scope.Guard) {
		if err := l.dir.markWith(l.name+armedSuffix, scope.Guard); err != nil {
			return err
		}
		l.armed, l.guard, l.listed = true, scope.Guard, false
	}
	if scope.Rollout != "" && l.rollout != scope.Rollout {
		if err := l.dir.markWith(l.name+rolloutSuffix, scope.Rollout); err != nil {
			return err
		}
		l.rollout, l.listed = scope.Rollout, false
	}
	return nil
}

// append writes frames if they leave the margin free.
func (l *runLog) append(frames []byte, m margin) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.write(frames, m)
}

var errRemoved = errors.New("the undo store was removed during the run")

func (l *runLog) write(frames []byte, m margin) error {
	if l.file == nil {
		return errRemoved
	}
	var st unix.Stat_t
	unlock := l.dir.lock()
	err := unix.Fstat(int(l.file.Fd()), &st)
	if err == nil && st.Nlink == 0 {
		unlock()
		l.closeFiles()
		l.gap = true
		return errRemoved
	}
	defer unlock()
	if err != nil {
		return fmt.Errorf("writing the undo store: %w", err)
	}
	if st.Size != l.size || l.size == 0 { // a log that was truncated gets a hole, which readers notice
		length, _, _ := readHeader(l.file)
		l.size = max(st.Size, length, headerSize)
	}
	if err := l.admit(int64(len(frames)), m); err != nil {
		return err
	}
	end := l.size + int64(len(frames))
	if _, err = l.file.WriteAt(frames, l.size); err == nil {
		var header [headerSize]byte
		_, err = l.file.WriteAt(appendHeader(header[:0], end, l.maxAge), 0)
	}
	if err != nil {
		_ = l.file.Truncate(st.Size)
		return fmt.Errorf("writing the undo store: %w", errors.Unwrap(err))
	}
	l.size, l.grown = end, l.grown+int64(len(frames))
	l.syncSoon()
	return nil
}

func (l *runLog) syncSoon() {
	if l.syncing == nil {
		l.syncing = time.AfterFunc(syncAfter, func() {
			if l.sync() != nil {
				l.incomplete()
			}
		})
	}
}

// sync waits until what was appended is on disk. Others can append meanwhile.
func (l *runLog) sync() error {
	l.mu.Lock()
	if l.syncing != nil {
		l.syncing.Stop()
	}
	l.syncing = nil
	file, dir, listed, contents := l.file, -1, l.listed, l.unsynced
	if file != nil && (!listed || len(contents) > 0) {
		dir, _ = unix.Openat(l.dir.fd, ".", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		l.listed, l.unsynced = true, nil
	}
	l.mu.Unlock()
	if file == nil {
		return nil
	}
	var err error
	for name := range contents {
		err = cmp.Or(err, syncContent(dir, name))
	}
	if failure := file.Sync(); !errors.Is(failure, os.ErrClosed) {
		err = cmp.Or(err, errors.Unwrap(failure))
	}
	if dir >= 0 {
		if !listed {
			_ = unix.Fsync(dir) // not every file system can
		}
		_ = unix.Close(dir)
	}
	if err != nil {
		return fmt.Errorf("syncing the undo store: %w", err)
	}
	return nil
}

// incomplete records that the log lacks a change.
func (l *runLog) incomplete() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gap = true
	l.markGap()
}

func (l *runLog) markGap() {
	if l.gap && l.dir != nil && l.dir.mark(l.name+incompleteSuffix) == nil {
		l.gap = false
	}
}

// storeBytes is the size of the whole store.
func (l *runLog) storeBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.others + l.unrelated + l.size
}

func (l *runLog) close() {
	l.mu.Lock()
	dirty := l.syncing != nil
	if l.file != nil { // the next run may need the room before the disk is done
		_ = filelock.Unlock(l.file)
	}
	l.mu.Unlock()
	failed := dirty && l.sync() != nil
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gap = l.gap || failed
	l.markGap()
	if l.key != nil {
		clear(l.key.raw)
		l.store.expireIn(l.maxAge)
	}
	l.closeFiles()
}

func (l *runLog) closeFiles() {
	if l.file != nil {
		_ = l.file.Close()
	}
	if l.dir != nil {
		l.dir.close()
	}
	l.file, l.dir, l.key, l.recipients, l.size, l.armed, l.listed = nil, nil, nil, nil, 0, false, false
	l.rollout, l.unsynced = "", nil
}

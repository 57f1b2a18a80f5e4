package journal

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/klauspost/compress/s2"

	"volant/internal/aead"
	"volant/internal/platform"
	"volant/internal/wait"
)

// syncEvery is the shortest time between two syncs of a file to the disk.
const syncEvery = 500 * time.Millisecond

// worthwhile is the size above which a frame is compressed.
const worthwhile = 2 << 10

// Frames say in their first byte how their records are encoded.
const (
	framePlain byte = 0
	frameZstd  byte = 1 // of earlier releases
	frameS2    byte = 2 // takes a sixth of zstd's time; its files are larger, but are emptied when the run ends
)

// Writer appends records to a run's file. Its methods may be called by several
// goroutines, and on a nil Writer, which keeps nothing. After an error nothing
// more is written, and Err says why.
//
//	Put --buffer--> Commit (or the next sync) --write--> kernel --sync--> disk
type Writer struct {
	path   string
	f      *os.File
	key    ed25519.PrivateKey
	header *Header
	cipher aead.Cipher
	plain  []byte // of the frame being written: only one is
	sealed []byte

	failed atomic.Bool

	mu      sync.Mutex // guards what follows
	turn    *sync.Cond // signals that a write or sync has ended
	buf     []byte     // records not written yet
	spare   []byte
	put     uint64 // records put
	written uint64 // records written
	size    int64  // of the file
	frames  uint64
	synced  uint64 // records on the disk
	writing bool
	syncing bool
	later   []pending // called once synced
	wake    bool      // the syncer has been woken
	err     error
	closed  bool

	work chan struct{} // wakes the syncer
	stop chan struct{} // closed to end it
	done chan struct{} // closed when it has ended
}

type pending struct {
	upTo uint64
	f    func()
}

// Create begins the file of a new run, which must not exist, with its header.
func Create(path string, key ed25519.PrivateKey, h *Header) (*Writer, error) {
	return create(path, key, h, "")
}

// endedSalt begins the salt of the file of a run that has ended, so that it can be
// recognized without decrypting it. Files of earlier releases have it only by chance.
const endedSalt = "ended"

func create(path string, key ed25519.PrivateKey, h *Header, salt string) (*Writer, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("creating the run journal: %w", err)
	}
	head := append([]byte(magic), make([]byte, saltLen)...)
	_, _ = rand.Read(head[len(magic):]) // never fails, see crypto/rand
	copy(head[len(magic):], salt)
	err = hold(f)
	var w *Writer
	if err == nil {
		w, err = newWriter(f, path, key, head[len(magic):])
	}
	if err == nil {
		_, err = f.Write(head)
		w.size = int64(len(head))
	}
	if err == nil {
		w.header = h
		w.start()
		w.Put(h)
		err = w.Commit()
	}
	if err != nil {
		_ = f.Close()
		_ = os.Remove(path)
		return nil, fmt.Errorf("creating the run journal: %w", err)
	}
	return w, nil
}

// newWriter writes to a file that is held.
func newWriter(f *os.File, path string, key ed25519.PrivateKey, salt []byte) (*Writer, error) {
	cipher, err := sealer(key, salt)
	if err != nil {
		return nil, err
	}
	w := &Writer{path: path, f: f, key: key, cipher: cipher, work: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{})}
	w.turn = sync.NewCond(&w.mu)
	return w, nil
}

// start begins the syncer.
func (w *Writer) start() { go w.syncer() } // ends with Close

// Path is the file's, empty for a nil Writer.
func (w *Writer) Path() string {
	if w == nil {
		return ""
	}
	return w.path
}

// On reports whether records are still written.
func (w *Writer) On() bool { return w != nil && !w.failed.Load() }

// Err is the error that ended the writing, or nil.
func (w *Writer) Err() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Unwritable is Err if the file system has caused it. It is nil if the run has only exceeded a
// limit of the journal, which no free space would help.
func (w *Writer) Unwritable() error {
	if w.On() {
		return nil
	}
	if err := w.Err(); errors.As(err, new(syscall.Errno)) {
		return err
	}
	return nil
}

// fail ends the writing and removes the file. Agents may forget results from here on
// that the file does not have, so a run resumed from it would do things twice. The
// caller holds mu.
func (w *Writer) fail(err error) {
	if w.err == nil {
		w.err = err
		w.failed.Store(true)
		_ = os.Remove(w.path)
	}
	w.buf = nil
	w.turn.Broadcast()
}

// Fail ends the writing, since something cannot be recorded.
func (w *Writer) Fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fail(err)
}

// Put appends a record, which is written with the next Commit or sync. It waits while the buffer
// is full.
func (w *Writer) Put(r Record) { w.PutThen(r, nil) }

// PutThen is Put, and calls then once the record is on the disk. If nothing is written
// any more, it calls then soon. then may be nil.
func (w *Writer) PutThen(r Record, then func()) {
	if !w.On() {
		if then != nil {
			then()
		}
		return
	}
	draft := drafts.Get().(*[]byte)
	defer drafts.Put(draft)
	body, err := encode(r, draft)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.fail(err)
	}
	for w.writing && len(w.buf) > keptBuffer/2 { // or a slow disk would make the buffer grow
		w.turn.Wait()
	}
	if w.err == nil && !w.closed {
		if len(w.buf) > keptBuffer/16 && cap(w.buf) < keptBuffer/2 {
			// In a large run, append would copy the buffer many times on its way to this size.
			w.buf = slices.Grow(w.buf, keptBuffer*3/4-len(w.buf))
		}
		w.buf = binary.AppendUvarint(append(w.buf, byte(r.kind())), uint64(len(body)))
		w.buf = append(w.buf, body...)
		w.put++
	}
	if then != nil {
		w.later = append(w.later, pending{w.put, then})
	}
	if len(w.buf) > keptBuffer/2 && !w.writing && !w.closed { // the buffers stay small enough to be reused
		w.write()
	}
	if !w.wake && !w.closed {
		w.wake = true
		wait.Signal(w.work)
	}
}

// Commit writes all records that were put before, so that they survive the end of this
// process. If several goroutines call it, one writes for all.
func (w *Writer) Commit() error {
	if !w.On() {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for want := w.put; w.written < want && w.err == nil; {
		if w.writing {
			w.turn.Wait()
			continue
		}
		w.write()
	}
	return w.err
}

// write writes the buffer. It releases mu while it does.
func (w *Writer) write() {
	b, n := w.buf, w.put
	w.buf, w.spare = w.spare[:0], nil
	w.writing = true
	frames := w.frames
	w.mu.Unlock()
	out, err := w.seal(b, frames)
	if err == nil {
		_, err = w.f.Write(out)
	}
	w.mu.Lock()
	w.writing = false
	if cap(b) <= maxReused {
		w.spare = b
	}
	switch {
	case err != nil:
		// A reader ignores the incomplete frame, and no frame follows it.
		w.fail(fmt.Errorf("writing the run journal: %w", err))
	default:
		w.written, w.size, w.frames = n, w.size+int64(len(out)), frames+1
		if w.size > MaxSize {
			w.fail(fmt.Errorf("the run journal exceeds %d bytes", int64(MaxSize)))
		}
	}
	w.turn.Broadcast()
}

const (
	// keptBuffer is the size that the buffer of many small records stays below.
	keptBuffer = 1 << 20
	// maxReused is the largest buffer that is kept for the next frame. It has room for a large
	// result, too.
	maxReused = 4 * keptBuffer
)

// seal encrypts records as a frame. The result is valid until the next call.
func (w *Writer) seal(records []byte, number uint64) ([]byte, error) {
	plain := append(w.plain[:0], framePlain)
	switch most := s2.MaxEncodedLen(len(records)); {
	case len(records) >= worthwhile && most > 0:
		plain = slices.Grow(plain, most)
		plain[0] = frameS2
		plain = plain[:1+len(s2.Encode(plain[1:1+most], records))]
	default:
		plain = append(plain, records...)
	}
	out := append(w.sealed[:0], 0, 0, 0, 0)
	out = w.cipher.Seal(out, plain, binary.BigEndian.AppendUint64(nil, number))
	w.plain, w.sealed = nil, nil
	if cap(plain) <= maxReused {
		w.plain = plain
	}
	if cap(out) <= maxReused {
		w.sealed = out
	}
	if len(out)-4 > maxFrame {
		return nil, errors.New("a result is too large to be saved")
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out, nil
}

// syncer writes and syncs what was put, at most every syncEvery.
func (w *Writer) syncer() {
	defer close(w.done)
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-w.work:
		case <-w.stop:
			return
		}
		pause.Reset(syncEvery)
		select {
		case <-pause.C:
		case <-w.stop:
			return
		}
		w.mu.Lock()
		w.wake = false
		w.mu.Unlock()
		w.Sync()
	}
}

// Sync returns when all records that were put before are on the disk. Calls during
// another sync share the next one.
func (w *Writer) Sync() {
	if w == nil {
		return
	}
	w.mu.Lock()
	for want := w.put; w.synced < want && w.err == nil; {
		if w.syncing {
			w.turn.Wait()
			continue
		}
		w.sync()
	}
	n := 0
	for n < len(w.later) && (w.err != nil || w.later[n].upTo <= w.synced) {
		n++
	}
	due := w.later[:n:n]
	w.later = append([]pending(nil), w.later[n:]...)
	w.mu.Unlock()
	for _, p := range due {
		p.f()
	}
}

// sync syncs the file. It releases mu while it does.
func (w *Writer) sync() {
	w.syncing = true
	w.mu.Unlock()
	err := w.Commit()
	w.mu.Lock()
	upTo := w.written
	if err == nil {
		w.mu.Unlock()
		err = platform.SyncData(w.f)
		w.mu.Lock()
	}
	w.syncing = false
	if err != nil {
		w.fail(fmt.Errorf("syncing the run journal: %w", err))
	} else {
		w.synced = max(w.synced, upTo)
	}
	w.turn.Broadcast()
}

// End marks the run as ended and deletes its results. A new file, which says only that,
// replaces the old one. The old one stays locked until then, so that no other process
// takes the run for an interrupted one.
func (w *Writer) End(e *End) error {
	if w == nil {
		return nil
	}
	if e.Interrupted {
		w.Put(e)
		return w.Close()
	}
	w.Sync()
	if w.failed.Load() {
		return w.Close()
	}
	path := w.path + ".new"
	_ = os.Remove(path) // left by a process that was killed at this point
	short, err := create(path, w.key, w.header, endedSalt)
	if err == nil {
		short.Put(e)
		err = short.Close()
	}
	if err == nil {
		err = os.Rename(path, w.path)
	}
	if err != nil { // without the new file the run would look interrupted
		_ = os.Remove(path)
		_ = os.Remove(w.path)
	}
	return errors.Join(err, w.Close())
}

// Close writes and syncs all records and closes the file. The run can be resumed from
// it.
func (w *Writer) Close() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return nil
	}
	w.mu.Unlock()
	w.Sync()
	w.mu.Lock()
	w.closed = true
	err := w.err
	w.mu.Unlock()
	close(w.stop)
	<-w.done
	return errors.Join(err, w.f.Close())
}

package record

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"volant/internal/filelock"
)

const (
	flushEvery = time.Second
	flushSize  = 512 << 10 // bytes of lines that are not waited with
	// maxWaiting bounds the lines that wait for a slow disk. What comes then is lost.
	maxWaiting = 32 << 20
	// closeWithin is how long the end of a run waits for the disk.
	closeWithin = 5 * time.Second
)

// writer writes lines to a file. A run never waits for it: lines are put into a
// buffer, which a goroutine compresses and writes.
type writer struct {
	f      *os.File
	enc    *zstd.Encoder
	offset int64 // of the next segment

	mu     sync.Mutex // guards what follows
	buf    []byte
	lost   int
	err    error
	closed bool

	wake chan struct{} // enough is buffered, or closed
	done chan struct{} // closed when everything is written
}

// create makes the file of a new record, or opens one to go on with; it is locked for
// as long as the run goes on.
func create(path string) (*writer, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("making the record of the run: %w", err)
	}
	return newWriter(f)
}

func newWriter(f *os.File) (*writer, error) {
	enc, err := theEncoder()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("making the record of the run: %w", err), f.Close())
	}
	w := &writer{f: f, enc: enc, wake: make(chan struct{}, 1), done: make(chan struct{})}
	if err = filelock.Hold(f); err == nil {
		err = w.continueAt()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("making the record of the run: %w", err), f.Close())
	}
	go w.run() // ends with close
	return w, nil
}

// continueAt goes to the end of what is whole in the file.
func (w *writer) continueAt() error {
	st, err := w.f.Stat()
	if err != nil || st.Size() == 0 {
		return err
	}
	if w.offset, err = wholeUpTo(w.f, st.Size()); err != nil {
		return err
	}
	if err = w.f.Truncate(w.offset); err == nil {
		_, err = w.f.Seek(w.offset, 0)
	}
	return err
}

// put appends a line without its newline.
func (w *writer) put(line []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil || w.closed {
		return
	}
	if len(w.buf) > maxWaiting {
		w.lost++
		return
	}
	w.buf = append(append(w.buf, line...), '\n')
	if len(w.buf) >= flushSize {
		w.now()
	}
}

// soon has what is buffered written without waiting for more.
func (w *writer) soon() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now()
}

// now wakes the goroutine. mu is held.
func (w *writer) now() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (w *writer) run() {
	defer close(w.done)
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for {
		select {
		case <-w.wake:
		case <-tick.C:
		}
		w.mu.Lock()
		buf, closed := w.buf, w.closed
		w.buf = nil
		w.mu.Unlock()
		if len(buf) > 0 && w.err == nil {
			if err := w.write(buf, closed); err != nil {
				w.mu.Lock()
				w.err = err
				w.mu.Unlock()
			}
		}
		if closed {
			return
		}
	}
}

// write writes segments. The last line has one of its own, with a trailer behind it.
func (w *writer) write(lines []byte, last bool) error {
	var out []byte
	end := len(lines)
	if last {
		end = bytes.LastIndexByte(lines[:end-1], '\n') + 1
	}
	for part := lines[:end]; len(part) > 0; {
		n := len(part)
		if n > maxSegment/2 {
			n = bytes.LastIndexByte(part[:maxSegment/2], '\n') + 1
		}
		if n == 0 {
			return errors.New("a line of the record is too long")
		}
		out, part = w.enc.EncodeAll(part[:n], out), part[n:]
	}
	if last {
		begin := w.offset + int64(len(out))
		out = append(w.enc.EncodeAll(lines[end:], out), trailer(begin)...)
	}
	n, err := w.f.Write(out)
	w.offset += int64(n)
	if err != nil {
		return fmt.Errorf("writing the record of the run: %w", err)
	}
	return nil
}

// close writes what is left with the last line, and ends.
func (w *writer) close(last []byte) error {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return nil
	}
	w.buf = append(append(w.buf, last...), '\n')
	w.closed = true
	w.now()
	w.mu.Unlock()
	select {
	case <-w.done:
	case <-time.After(closeWithin):
		return errors.New("writing the record of the run takes too long")
	}
	return errors.Join(w.err, w.f.Close())
}

package record

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"volant/internal/filelock"
	"volant/internal/wait"
)

const (
	flushEvery = time.Second
	flushSize  = 512 << 10 // bytes of lines that are written without waiting for more
	// maxWaiting and maxBacklog bound the bytes that wait for a slow or full disk, before and
	// after compression. Beyond that, all further lines but the last are lost: a later line
	// could refer to a lost one.
	maxWaiting = 32 << 20
	maxBacklog = 8 << 20
	// closeWithin is how long the end of a run waits for the disk. For spaceWithin of that it
	// waits for free space.
	closeWithin = 5 * time.Second
	spaceWithin = 2 * time.Second
	spaceEvery  = 100 * time.Millisecond
)

// loss says how many lines could not be written, and why.
type loss struct {
	lines int
	cause string
}

// writer writes lines to a file. Lines are put into a buffer, which a goroutine
// compresses and writes. A run waits for it only through written.
type writer struct {
	output // belongs to the goroutine

	continues bool // the file had content

	mu      sync.Mutex // guards what follows
	buf     []byte
	lost    loss
	failure error // of the last flush
	closed  bool
	late    bool      // a flush has taken longer than writtenWithin
	waiting []func()  // called after the next flush
	asked   time.Time // when the file system last said whether it is full
	full    bool

	wake chan struct{}          // enough is buffered
	last chan func(loss) []byte // see close
	done chan error             // the result of finish
}

// create makes the file of a new record, or opens one to continue it. The file is locked for
// as long as the run is in progress.
func create(path string) (*writer, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("creating the run record: %w", err)
	}
	return newWriter(f)
}

func newWriter(f *os.File) (*writer, error) {
	enc, err := theEncoder()
	w := &writer{output: output{f: f, enc: enc}, wake: make(chan struct{}, 1), last: make(chan func(loss) []byte, 1), done: make(chan error, 1)}
	if err == nil {
		err = filelock.Hold(f)
	}
	if err == nil {
		err = w.continueAt()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating the run record: %w", err), f.Close())
	}
	w.failure = w.allocate(endReserve) // a task may ask before the first flush
	go w.run()                         // ends with close
	return w, nil
}

// continueAt goes to the end of the last whole segment of the file.
func (w *writer) continueAt() error {
	st, err := w.f.Stat()
	if err != nil || st.Size() == 0 {
		return err
	}
	w.continues = true
	if w.offset, err = wholeUpTo(w.f, st.Size()); err != nil {
		return err
	}
	return w.f.Truncate(w.offset)
}

// put appends a line without its newline.
func (w *writer) put(line []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.closed:
	case w.lost.lines > 0 || len(w.buf) > maxWaiting:
		w.lose(1, w.failure)
	default:
		if w.buf = append(append(w.buf, line...), '\n'); len(w.buf) >= flushSize {
			w.soon()
		}
	}
}

// lose counts lost lines and keeps the first cause. mu is held, or w is closed.
func (w *writer) lose(lines int, cause error) {
	if w.lost.lines == 0 {
		w.lost.cause = "the disk was too slow"
		if cause != nil {
			w.lost.cause = withoutPath(cause).Error()
		}
	}
	w.lost.lines += lines
}

// withoutPath returns the cause of an error of a file.
func withoutPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	return err
}

// soon requests that the buffer be written without waiting for more lines.
func (w *writer) soon() {
	wait.Signal(w.wake)
}

// writtenWithin is how long a run waits for lines that it needs in the file.
const writtenWithin = time.Second

// written flushes the buffer. The result is closed after that, or after writtenWithin. It is nil
// if the disk is already behind.
func (w *writer) written() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.failure != nil || w.late {
		return nil
	}
	done := make(chan struct{})
	timer := time.AfterFunc(writtenWithin, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.late = true
		close(done)
	})
	w.waiting = append(w.waiting, func() {
		if timer.Stop() {
			close(done)
		}
	})
	w.soon()
	return done
}

func (w *writer) run() {
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for {
		select {
		case last := <-w.last:
			w.done <- errors.Join(w.finish(last), w.f.Close())
			return
		case <-w.wake:
		case <-tick.C:
		}
		w.mu.Lock()
		waiting := w.waiting
		w.waiting = nil
		w.mu.Unlock()
		if w.size < maxBacklog {
			w.compress()
		}
		err := w.flush(endReserve)
		w.mu.Lock()
		w.failure, w.late = err, false
		w.mu.Unlock()
		for _, release := range waiting {
			release()
		}
	}
}

// compress moves the buffered lines to the backlog.
func (w *writer) compress() {
	w.mu.Lock()
	buf := w.buf
	w.buf = nil
	w.mu.Unlock()
	if dropped := w.add(buf); dropped > 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.lose(dropped, errors.New("a line was too long"))
	}
}

// finish writes the backlog and the last line. If the disk stays full, the last line takes
// precedence and reports what is missing. Nothing else uses w.lost once w is closed.
func (w *writer) finish(last func(loss) []byte) error {
	w.compress()
	line := last(w.lost)
	const margin = 1 << 10 // for the trailer, and for a line that reports a loss
	reserve := len(w.enc.EncodeAll(line, nil)) + margin
	var err error
	for start := time.Now(); ; time.Sleep(spaceEvery) { // nothing announces free space
		if err = w.flush(reserve); err == nil {
			err = w.end(line)
		}
		if err == nil || time.Since(start) > spaceWithin {
			break
		}
	}
	if err != nil && len(w.backlog) > 0 && w.offset > 0 {
		for _, s := range w.backlog {
			w.lose(s.lines, err)
		}
		err = w.end(last(w.lost))
	}
	switch {
	case err != nil:
		_ = w.f.Truncate(w.offset) // readers skip a torn segment anyway
		return fmt.Errorf("writing the run record: %w", err)
	case w.lost.lines > 0:
		return fmt.Errorf("%d lines could not be written: %s", w.lost.lines, w.lost.cause)
	}
	return nil
}

// close writes the remaining lines and the one that last returns, and closes the file. It fails
// if a line was lost.
func (w *writer) close(last func(loss) []byte) error {
	w.mu.Lock()
	closed := w.closed
	w.closed = true
	w.mu.Unlock()
	if closed {
		return nil
	}
	w.last <- last
	select {
	case err := <-w.done:
		return err
	case <-time.After(closeWithin):
		return errors.New("writing the run record timed out")
	}
}

package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
)

// bufferedStdout is standard output. If the reader has closed it, the run goes on to its
// end, as with ansible-core. If a write fails for another reason, the command is
// canceled and ends with an error, since its output would be incomplete.
type bufferedStdout struct {
	f      *os.File
	cancel func()
	// inBackground: a goroutine writes the output, so that a run does not wait for the reader. Waking
	// the reader takes 50 µs.
	inBackground bool

	mu    sync.Mutex // guards what follows
	err   error      // of the first write that failed
	buf   []byte     // waits to be passed on
	spare []byte
	busy  bool      // the goroutine that passes it on has not ended
	idle  sync.Cond // busy may have ended; its lock is mu
}

// stdoutBuffer is the size of the buffer. When it is full, writes block.
const stdoutBuffer = 256 << 10

func newBufferedStdout(f *os.File, cancel func()) *bufferedStdout {
	o := &bufferedStdout{f: f, cancel: cancel}
	o.idle.L = &o.mu
	return o
}

// Write implements io.Writer. It never fails.
func (o *bufferedStdout) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.busy && len(o.buf) > stdoutBuffer {
		o.idle.Wait()
	}
	switch {
	case o.err != nil:
	case !o.inBackground && !o.busy:
		_, err := o.f.Write(p)
		o.wrote(err)
	default:
		o.buf = append(o.buf, p...)
		if !o.busy {
			o.busy = true
			go o.pass() // ends when nothing waits
		}
	}
	return len(p), nil
}

// pass writes buffered output until the buffer is empty.
func (o *bufferedStdout) pass() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.buf) > 0 && o.err == nil {
		b := o.buf
		o.buf = o.spare[:0]
		o.mu.Unlock()
		_, err := o.f.Write(b)
		o.mu.Lock()
		o.spare = b
		o.wrote(err)
		o.idle.Broadcast()
	}
	o.buf, o.busy = nil, false
	o.idle.Broadcast()
}

// wrote records the result of a write. mu is held.
func (o *bufferedStdout) wrote(err error) {
	if err == nil || o.err != nil {
		return
	}
	o.err = err
	if !errors.Is(err, syscall.EPIPE) {
		o.cancel()
	}
}

// flush returns once all buffered output is written.
func (o *bufferedStdout) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.busy {
		o.idle.Wait()
	}
}

// orderedStderr is standard error. Its writes follow all earlier writes to standard output, which
// matters if both are the same file.
type orderedStderr struct {
	f   *os.File
	out *bufferedStdout
}

// Write implements io.Writer.
func (b orderedStderr) Write(p []byte) (int, error) {
	b.out.flush()
	return b.f.Write(p)
}

// FileOf returns the underlying file of a writer, or nil.
func FileOf(w io.Writer) *os.File {
	switch w := w.(type) {
	case *os.File:
		return w
	case orderedStderr:
		return w.f
	}
	return nil
}

// failed returns the error of writing standard output. It is nil if there was none, or if the reader
// closed the output.
func (o *bufferedStdout) failed() error {
	o.flush()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil || errors.Is(o.err, syscall.EPIPE) {
		return nil
	}
	err := o.err
	if path, ok := errors.AsType[*os.PathError](err); ok {
		err = path.Err
	}
	return fmt.Errorf("cannot write to standard output: %w", err)
}

// Direct returns standard output for a child process, which may need a terminal.
func (p *Process) Direct() io.Writer {
	if p.out != nil {
		p.out.flush()
		return p.out.f
	}
	return p.Stdout
}

// DirectError is Direct for standard error.
func (p *Process) DirectError() io.Writer {
	if f := FileOf(p.Stderr); f != nil {
		return f
	}
	return p.Stderr
}

// Flush returns once all buffered standard output is written.
func (p *Process) Flush() {
	if p.out != nil {
		p.out.flush()
	}
}

// OutputError flushes standard output and returns why it could not be written, if so.
func (p *Process) OutputError() error {
	if p.out == nil {
		return nil
	}
	return p.out.failed()
}

// UseFiles makes two files the standard output and error. If the output cannot be written,
// cancel is called.
func (p *Process) UseFiles(stdout, stderr *os.File, cancel func()) {
	p.out = newBufferedStdout(stdout, cancel)
	p.Stdout, p.Stderr = p.out, orderedStderr{stderr, p.out}
	p.Color, p.width = terminal(stdout)
}

// WriteInBackground keeps writes to standard output from waiting for the reader, unless it is a
// terminal.
func (p *Process) WriteInBackground() { p.out.inBackground = !IsTerminal(p.out.f) }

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
// cancelled and ends with an error, since its output would be incomplete.
type bufferedStdout struct {
	f      *os.File
	cancel func()
	// inBackground: what is written is passed on in the background, as a run of tasks is not
	// to wait for who reads what it says: to wake him takes 50 µs.
	inBackground bool

	mu    sync.Mutex // guards what follows
	err   error      // of the first write that failed
	buf   []byte     // waits to be passed on
	spare []byte
	busy  bool      // the goroutine that passes it on has not ended
	idle  sync.Cond // busy may have ended; its lock is mu
}

// stdoutBuffer is how much may wait; who writes more waits for the reader.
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

// pass writes what waits until nothing does.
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

// wrote takes note of how a write ended. mu is held.
func (o *bufferedStdout) wrote(err error) {
	if err == nil || o.err != nil {
		return
	}
	o.err = err
	if !errors.Is(err, syscall.EPIPE) {
		o.cancel()
	}
}

// flush returns once everything was passed on.
func (o *bufferedStdout) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.busy {
		o.idle.Wait()
	}
}

// orderedStderr is standard error: what is written to it comes after what was written to
// standard output before, also where both are the same file.
type orderedStderr struct {
	f   *os.File
	out *bufferedStdout
}

// Write implements io.Writer.
func (b orderedStderr) Write(p []byte) (int, error) {
	b.out.flush()
	return b.f.Write(p)
}

// FileOf is the file that is written to, nil where there is none.
func FileOf(w io.Writer) *os.File {
	switch w := w.(type) {
	case *os.File:
		return w
	case orderedStderr:
		return w.f
	}
	return nil
}

// failed is why standard output could not be written, nil when it could or
// nobody wanted it.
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

// Direct is standard output for a program that is run and may want a terminal.
func (p *Process) Direct() io.Writer {
	if p.out != nil {
		p.out.flush()
		return p.out.f
	}
	return p.Stdout
}

// DirectError is the same of standard error.
func (p *Process) DirectError() io.Writer {
	if f := FileOf(p.Stderr); f != nil {
		return f
	}
	return p.Stderr
}

// Flush returns once everything that was written to standard output was passed on.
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

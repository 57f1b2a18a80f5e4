// Package proc starts the processes that modules need, reads their output up to a
// limit, and ends them with all their children. It finds programs, and quotes words,
// as the shell and Python do.
package proc

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// KillGrace is how long a process group has between TERM and KILL.
const KillGrace = 3 * time.Second

// DefaultMaxOutput bounds each of the streams of a process.
const DefaultMaxOutput = 64 << 20

// Capture reads one stream of a process into memory, up to a limit.
type Capture struct {
	r         *os.File
	buf       []byte
	truncated bool
	max       int64
	piece     func([]byte)
	done      chan struct{}
	last      atomic.Int64 // when data came last, Unix nanoseconds
}

// NewCapture returns a Capture and the file that the process writes to. The caller closes
// the file once the process has it. max 0 stands for DefaultMaxOutput. piece may be nil;
// else it is called with the captured output as it arrives.
func NewCapture(max int64, piece func([]byte)) (*Capture, *os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, fmt.Errorf("creating a pipe: %w", err)
	}
	if max == 0 {
		max = DefaultMaxOutput
	}
	return &Capture{r: r, max: max, piece: piece, done: make(chan struct{})}, w, nil
}

func (c *Capture) keep(p []byte) {
	if len(p) == 0 {
		return
	}
	c.last.Store(time.Now().UnixNano())
	if room := c.max - int64(len(c.buf)); int64(len(p)) > room {
		p = p[:room]
		c.truncated = true
	}
	if len(c.buf)+len(p) > cap(c.buf) && len(c.buf) >= doubleFrom {
		c.buf = slices.Grow(c.buf, min(len(c.buf), int(c.max)-len(c.buf)))
	}
	c.buf = append(c.buf, p...)
	if c.piece != nil && len(p) > 0 {
		c.piece(p)
	}
}

// doubleFrom is the size from which a buffer doubles. With append alone, it would be copied five
// times over.
const doubleFrom = 256 << 10

var readBuffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// Read copies until the end of the stream, or until Finish gives up waiting;
// it is run in a goroutine of its own. If the stream exceeds the limit, Read calls stop, which ends
// the process, and closes the stream. If stop is nil, the excess is dropped.
func (c *Capture) Read(stop func()) {
	defer close(c.done)
	buffer := readBuffers.Get().(*[32 << 10]byte)
	defer readBuffers.Put(buffer)
	b := buffer[:]
	for {
		n, err := c.r.Read(b)
		c.keep(b[:n])
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.drain(b)
		}
		if c.truncated && stop != nil {
			stop()
			c.Close() // a writer that has left the process group gets SIGPIPE
			return
		}
		if err != nil {
			return
		}
	}
}

// drain takes what is there without waiting.
func (c *Capture) drain(b []byte) {
	_ = c.r.SetReadDeadline(time.Time{})
	raw, err := c.r.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Read(func(fd uintptr) bool {
		for {
			n, err := syscall.Read(int(fd), b)
			if err == syscall.EINTR {
				continue
			}
			if n <= 0 || err != nil || c.truncated {
				return true // empty, or the end
			}
			c.keep(b[:n])
		}
	})
}

// Finish waits for the end of the stream of a process that has ended, at most
// until it was quiet for linger: something left behind holds the other end,
// and its output is not waited for. It returns what was read.
func (c *Capture) Finish(linger time.Duration) (data []byte, truncated bool) {
	select {
	case <-c.done: // the usual case
	default:
		end := time.Now().Add(linger)
		for wait := time.Until(end); wait > 0; wait = time.Until(end) {
			select {
			case <-c.done:
				end = time.Now()
			case <-time.After(wait):
				if last := time.Unix(0, c.last.Load()).Add(linger); last.After(end) {
					end = last
				}
			}
		}
		_ = c.r.SetReadDeadline(time.Now())
		<-c.done
	}
	c.r.Close()
	return c.buf, c.truncated
}

// Close gives the stream up unread.
func (c *Capture) Close() { c.r.Close() }

// KillGroup ends a process group: with TERM, and with KILL after KillGrace, or as soon as
// gone is closed for members that outlived their leader.
func KillGroup(pgid int, gone <-chan struct{}) {
	_ = syscall.Kill(-pgid, syscall.SIGTERM)
	select {
	case <-gone:
	case <-time.After(KillGrace):
	}
	_ = syscall.Kill(-pgid, syscall.SIGKILL)
}

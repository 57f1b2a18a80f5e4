package subtask

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"lukechampine.com/blake3"

	"volant/internal/procs"
	"volant/wire"
	"volant/wire/frame"
)

// ErrWithdrawn ends a sub-task whose link was lost before it changed anything. The
// controller may send it again.
var ErrWithdrawn = errors.New("the connection was lost before the sub-task started")

// startedDelay is how long Started is buffered, so that it can travel with the Result. The
// controller starts probing only after 250 ms without any packet.
const startedDelay = 20 * time.Millisecond

// Conversation is the agent's end of the exchange about one sub-task, over a slot or over
// the pipe of a worker. The methods that write may be called concurrently.
type Conversation struct {
	Next func() (wire.Message, error) // reads the next message of the other side; one caller at a time
	// Frames, unless nil, is what Next reads from.
	Frames *frame.Reader
	// Task is the sub-task as it was received. It is valid until Next is called.
	Task []byte

	mu sync.Mutex // guards w and err
	w  *frame.Writer
	// err is the first failure to write. The sub-task goes on without a link: its result
	// waits in the journal.
	err error
	// bufferedSince is when Started was buffered. flushTimer sends it after startedDelay.
	// Most sub-tasks send it earlier, with their result; the timer then stays set, since to
	// stop and set it for each sub-task would wake a thread each time.
	bufferedSince time.Time
	flushTimer    *time.Timer // nil: not running

	output *outputStream // nil: the controller wants no output before the result

	// Bytes of files sent or received, and what undoes procs.All if they were many. Only
	// the sub-task's own goroutine uses these.
	contentBytes int
	releaseProcs func()
}

// NewConversation makes a Conversation that reads with next and writes to w.
func NewConversation(next func() (wire.Message, error), w *frame.Writer) *Conversation {
	return &Conversation{Next: next, w: w}
}

// Send sends messages, and what was buffered before them.
func (t *Conversation) Send(ms ...wire.Message) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sendLocked(ms...)
}

// Put buffers a message.
func (t *Conversation) Put(m wire.Message) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = t.w.Put(m)
	}
	return t.err
}

func (t *Conversation) sendLocked(ms ...wire.Message) error {
	if t.err != nil {
		return t.err
	}
	t.err = t.w.Send(ms...)
	return t.err
}

// Started buffers a Started message, which is sent with the Result or after startedDelay.
func (t *Conversation) Started(group int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = t.w.Put(&wire.Started{Group: int64(group)})
	}
	t.bufferedSince = time.Now()
	if t.flushTimer == nil {
		t.flushTimer = time.AfterFunc(startedDelay, t.flushBuffered)
	}
}

// flushBuffered sends what was buffered for startedDelay. flushTimer calls it.
func (t *Conversation) flushBuffered() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if rest := startedDelay - time.Since(t.bufferedSince); t.err == nil && t.w.Buffered() > 0 && rest > 0 {
		t.flushTimer.Reset(rest)
		return
	}
	t.flushTimer = nil
	if t.err == nil {
		t.err = t.w.Flush()
	}
}

// Flush sends what is buffered. It returns the first failure to write since the
// conversation began.
func (t *Conversation) Flush() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = t.w.Flush()
	}
	return t.err
}

// Announce tells the controller the size of the outcome, and waits until it has room for it.
func (t *Conversation) Announce(size int) error {
	if t.output != nil {
		<-t.output.sent
	}
	if err := t.Send(&wire.Result{More: true, Size: int64(size)}); err != nil {
		return err
	}
	m, err := t.Next()
	if err != nil {
		return fmt.Errorf("waiting to send a result: %w", err)
	}
	if m.Kind() != wire.KindPull {
		return fmt.Errorf("got %s, expected Pull", m.Kind())
	}
	return nil
}

// PutResult sends the encoded outcome in pieces. The last piece is buffered, and says whether
// the outcome is compressed.
func (t *Conversation) PutResult(body []byte, compressed bool) error {
	if t.output != nil { // the controller gets all output before the result
		<-t.output.sent
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.err == nil {
		n := min(len(body), wire.MaxChunk)
		t.err = t.w.Put(&wire.Result{Data: body[:n], More: n < len(body), Compressed: compressed && n == len(body)})
		if body = body[n:]; len(body) == 0 {
			break
		}
		if t.err == nil {
			t.err = t.w.Flush()
		}
	}
	return t.err
}

// manyProcsAbove is the amount of file content, in bytes, above which more than one processor is used.
// Packets, checksums and files are then processed in parallel.
const manyProcsAbove = 1 << 20

// CountContent counts bytes of files that were sent or received.
func (t *Conversation) CountContent(n int) {
	if t.contentBytes += n; t.contentBytes >= manyProcsAbove && t.releaseProcs == nil {
		t.releaseProcs = procs.All()
	}
}

// EndContent ends the count, and the use of more processors.
func (t *Conversation) EndContent() {
	if t.releaseProcs != nil {
		t.releaseProcs()
		t.releaseProcs = nil
	}
	t.contentBytes = 0
}

func (t *Conversation) withdrawn(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return fmt.Errorf("%w: %w", ErrWithdrawn, err)
}

// sendFile sends a file to the controller.
func (r *taskHandle) sendFile(ctx context.Context, path string) (int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	sum := blake3.New(32, nil)
	buf := make([]byte, 256<<10)
	var size int64
	for {
		n, err := f.Read(buf)
		if n > 0 {
			_, _ = sum.Write(buf[:n])
			size += int64(n)
			if serr := r.send(&wire.Data{Data: buf[:n]}, n); serr != nil {
				return size, r.t.withdrawn(ctx, serr)
			}
		}
		if ctx.Err() != nil {
			return size, context.Cause(ctx)
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			_ = r.send(&wire.FileDone{Size: size, Text: err.Error()}, 0)
			return size, err
		}
	}
	done := &wire.FileDone{Size: size}
	sum.Sum(done.Hash[:0])
	if err := r.send(done, 0); err != nil {
		return size, r.t.withdrawn(ctx, err)
	}
	return size, nil
}

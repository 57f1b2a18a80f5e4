package session

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"time"

	"volant/internal/shorten"
)

// Where a reliable stream of bytes exists already, such as through the relay, QUIC inside it
// would acknowledge and pace everything a second time. A mux only adds what is missing
// there: streams, their flow control, and the reason for closing.
//
//	frame   kind (1 byte), stream (4 bytes), n (4 bytes), both big endian
//	        and n bytes after data and close

// Kinds of frames. Appended, never renumbered.
const (
	frameOpen   byte = 1
	frameData   byte = 2
	frameCredit byte = 3 // n more bytes may be sent
	frameEnd    byte = 4 // the sender writes no more
	frameReset  byte = 5
	frameClose  byte = 6 // the Code stands in place of the stream; the reason follows
)

const (
	muxHead     = 9
	muxData     = 32 << 10 // bytes of one frame
	muxReason   = 1024
	firstWindow = 64 << 10 // what may be sent on a new stream
	// Writers wait while muxQueue bytes are unsent. Frames without data never wait, so a peer
	// that causes them and does not read is cut off at muxBacklog.
	muxQueue   = 64 << 10
	muxBacklog = 4 << 20
	// muxLinger is how long the last frames of a closed mux have to get out.
	muxLinger = time.Second
)

// ErrLost says that the stream under a mux ended without a reason.
var ErrLost = errors.New("the connection was lost")

// MuxOptions describe one end of a mux.
type MuxOptions struct {
	// Accept is how many streams the other side may have open. Only one side opens streams,
	// and it leaves this 0.
	Accept int
	// Window is how far the window of a stream grows while it is read, in bytes; 0: it stays
	// at 64 KiB.
	Window int
	// Buffer is how many bytes are read at a time; 0 suits a stream that is in memory.
	Buffer int
	Peer   ed25519.PublicKey // the key that the other side has proved
	Remote string
	RTT    time.Duration
}

// mux is a Conn over a stream of bytes.
type mux struct {
	opt    MuxOptions
	rw     io.ReadWriteCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
	opened chan struct{} // holds one while pending has streams
	broken bool          // a write has failed; only flush uses it

	mu       sync.Mutex // guards what follows, and the streams
	streams  map[uint32]*muxStream
	pending  []*muxStream  // not accepted yet
	last     uint32        // number of the newest stream
	received uint64        // frames
	queue    *bytes.Buffer // frames to send; nil if there are none
	waiting  []*muxStream  // for room in the queue, in turn
	flushing bool
	linger   *time.Timer // closes rw if the last frames do not get out
}

// NewMux makes a connection of a stream of bytes, which it takes over. It neither
// authenticates nor encrypts.
func NewMux(rw io.ReadWriteCloser, o MuxOptions) Conn {
	m := &mux{opt: o, rw: rw, opened: make(chan struct{}, 1), streams: map[uint32]*muxStream{}}
	m.ctx, m.cancel = context.WithCancelCause(context.Background())
	go m.receive() // ends with rw
	return m
}

func (m *mux) OpenStream(context.Context) (Stream, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return nil, context.Cause(m.ctx)
	}
	s := m.newStream()
	m.send(frameOpen, s.id, 0, nil)
	return s, nil
}

func (m *mux) AcceptStream(ctx context.Context) (Stream, error) {
	select {
	case <-m.opened:
	case <-m.ctx.Done():
		return nil, context.Cause(m.ctx)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.pending[0]
	m.pending[0] = nil
	if m.pending = m.pending[1:]; len(m.pending) > 0 {
		m.opened <- struct{}{}
	}
	return s, nil
}

func (m *mux) Peer() ed25519.PublicKey  { return m.opt.Peer }
func (m *mux) RTT() time.Duration       { return m.opt.RTT }
func (m *mux) RemoteAddr() string       { return m.opt.Remote }
func (m *mux) Context() context.Context { return m.ctx }

// Packets counts the frames received. No frame needs an acknowledgment, so none counts as sent.
func (m *mux) Packets() (received, sent uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.received, 0
}

func (m *mux) Close(code Code, reason string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	reason = shorten.Text(reason, muxReason, "")
	m.send(frameClose, uint32(code), len(reason), []byte(reason))
	m.end(closedHere(reason))
	return nil
}

// closedHere is the cause of a mux that this side closed.
type closedHere string

func (c closedHere) Error() string { return "connection closed: " + string(c) }

// end ends the connection and its streams. rw is closed once the queue is sent. mu is held.
func (m *mux) end(cause error) {
	if m.ctx.Err() != nil {
		return
	}
	// These two would tell a stream that the other side has ended or canceled it on purpose.
	if errors.Is(cause, io.EOF) || errors.Is(cause, ErrReset) {
		cause = ErrLost
	}
	m.cancel(cause)
	for _, s := range m.streams {
		s.fail(cause)
	}
	m.linger = time.AfterFunc(muxLinger, func() { _ = m.rw.Close() })
	m.startFlush()
}

// send queues a frame. mu is held.
func (m *mux) send(kind byte, stream uint32, n int, data []byte) {
	if m.ctx.Err() != nil {
		return
	}
	if m.queued() > muxBacklog {
		m.end(closedHere("the peer is not reading"))
		return
	}
	if m.queue == nil {
		m.queue = queues.Get().(*bytes.Buffer)
	}
	head := binary.BigEndian.AppendUint32(append(m.queue.AvailableBuffer(), kind), stream)
	m.queue.Write(binary.BigEndian.AppendUint32(head, uint32(n)))
	m.queue.Write(data)
	m.startFlush()
}

// queues holds the buffers of all idle muxes, which would otherwise allocate one for each write.
var queues = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// queued returns the number of bytes to send. mu is held.
func (m *mux) queued() int {
	if m.queue == nil {
		return 0
	}
	return m.queue.Len()
}

func (m *mux) startFlush() {
	if !m.flushing {
		m.flushing = true
		go m.flush() // ends when the queue is empty
	}
}

// flush writes the queue. Frames that are queued meanwhile go out together.
func (m *mux) flush() {
	m.mu.Lock()
	for m.queue != nil {
		frames := m.queue
		m.queue = nil
		m.wakeWriter()
		m.mu.Unlock()
		m.write(frames.Bytes())
		frames.Reset()
		queues.Put(frames)
		m.mu.Lock()
	}
	m.flushing = false
	closing := m.linger != nil && m.linger.Stop()
	m.mu.Unlock()
	if closing {
		_ = m.rw.Close()
	}
}

// write writes frames, unless that has failed before. It is the reader that ends the
// connection then, since the other side's reason for closing may still be unread.
func (m *mux) write(frames []byte) {
	if m.broken {
		return
	}
	if _, err := m.rw.Write(frames); err != nil {
		m.broken = true
		time.AfterFunc(muxLinger, func() { _ = m.rw.Close() })
	}
}

// wakeWriter lets the next waiting stream write, if there is room. That stream wakes the one
// after it. mu is held.
func (m *mux) wakeWriter() {
	for len(m.waiting) > 0 && m.queued() < muxQueue {
		s := m.waiting[0]
		m.waiting[0], m.waiting = nil, m.waiting[1:]
		s.inLine = false
		if s.err == nil && !s.ended {
			s.changed.Broadcast()
			return
		}
	}
}

package session

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// A step of FuzzMux has four bytes: an action, a stream, and a size as a power of two plus a
// signed offset. The actions below stepOpen are frames of that kind from the peer.
const (
	stepOpen byte = iota + 8 // or accept, on the accepting side
	stepRead
	stepWrite
	stepClose
	stepReset
	stepStall // the peer stops or resumes reading
	stepHangUp
	stepKinds

	maxSteps   = 200
	fuzzAccept = 3
	fuzzWindow = 256 << 10
	maxWrite   = 4 * firstWindow
)

// muxPattern is the content of every stream. Each starts at its own offset.
var muxPattern = sync.OnceValue(func() []byte {
	b := make([]byte, 2*251+maxWrite)
	for i := range b {
		b[i] = byte(i % 251)
	}
	return b
})

func patternAt(stream uint32, offset, n int) []byte {
	return muxPattern()[int(stream%251)+offset%251:][:n]
}

type notedClose struct {
	net.Conn
	closed atomic.Bool
}

func (c *notedClose) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// streamModel is what the peer and the user of a stream have seen of it.
type streamModel struct {
	stream                 *muxStream
	reading, writing       atomic.Bool
	sent, granted          atomic.Int64 // by the peer
	peerEnded              atomic.Bool
	read, written, arrived int
}

// muxModel drives one mux and checks it against the protocol.
type muxModel struct {
	t       *testing.T
	m       *mux
	peer    net.Conn
	streams [256]streamModel
	resume  atomic.Pointer[chan struct{}] // not nil while the peer does not read
	garbled atomic.Bool                   // the model no longer knows what the peer sent
}

// FuzzMux interleaves arbitrary frames with the calls of a user. Streams must deliver exactly
// what was sent and respect flow control both ways, and every goroutine must end with the
// connection.
func FuzzMux(f *testing.F) {
	for _, steps := range [][]byte{
		{frameData, 1, 4, 0, stepRead, 1, 3, 0, frameEnd, 1, 0, 0, stepRead, 1, 9, 0, stepRead, 1, 9, 0, stepClose, 1, 0, 0},
		{frameData, 1, 15, 0, frameData, 1, 15, 0, stepRead, 1, 16, 0, frameData, 1, 15, 0, frameData, 1, 15, 1},
		{frameData, 1, 15, 0, frameData, 1, 15, 0, frameData, 1, 0, 0},
		{stepWrite, 1, 17, 0, frameCredit, 1, 10, 0, frameCredit, 1, 17, 0, frameCredit, 1, 31, 0},
		{stepStall, 0, 0, 0, frameCredit, 1, 20, 0, stepWrite, 1, 18, 0, stepWrite, 2, 16, 0, stepReset, 1, 0, 0, stepStall, 0, 0, 0},
		{stepRead, 1, 5, 0, stepRead, 2, 5, 0, frameReset, 1, 0, 0, frameData, 1, 1, 0, frameClose, 2, 11, 0},
		{stepStall, 0, 0, 0, stepWrite, 2, 17, 0, stepHangUp, 0, 0, 0},
	} {
		f.Add(true, slices.Concat([]byte{frameOpen, 1, 0, 0, frameOpen, 2, 0, 0, stepOpen, 0, 0, 0, stepOpen, 0, 0, 0}, steps), muxFrame(frameOpen, 3, 0, 0))
		f.Add(false, slices.Concat([]byte{stepOpen, 0, 0, 0, stepOpen, 0, 0, 0}, steps), muxFrame(frameData, 1, 5, 3))
	}
	f.Fuzz(func(t *testing.T, accepts bool, steps, tail []byte) {
		synctest.Test(t, func(t *testing.T) {
			o := MuxOptions{Window: fuzzWindow}
			if accepts {
				o.Accept = fuzzAccept
			}
			near, far := net.Pipe()
			carrier := &notedClose{Conn: near}
			x := &muxModel{t: t, m: NewMux(carrier, o).(*mux), peer: far}
			go x.listen()
			for s := range slices.Chunk(steps[:min(len(steps)&^3, 4*maxSteps)], 4) {
				x.step(s[0]%stepKinds, uint32(s[1]), uint32(1)<<(s[2]%32)+uint32(int8(s[3])))
				x.checkBounds()
			}
			x.garbled.Store(true)
			_, _ = far.Write(tail)
			x.checkBounds()
			_ = far.Close()
			x.stall(false)
			synctest.Wait()
			if Cause(x.m) == nil || len(x.m.streams) > 0 {
				t.Errorf("after the peer left: cause %v and %d streams, want a cause and no streams", Cause(x.m), len(x.m.streams))
			}
			if !carrier.closed.Load() {
				t.Error("after the peer left, the connection is open, want it closed")
			}
		})
	})
}

func (x *muxModel) step(action byte, id, n uint32) {
	s := &x.streams[id]
	switch {
	case action < stepOpen:
		x.sendFrame(action, id, n)
	case action == stepOpen:
		go x.open()
	case action == stepStall:
		x.stall(x.resume.Load() == nil)
	case action == stepHangUp:
		_ = x.m.Close(Code(id), string(patternAt(0, 0, int(min(n, 2*muxReason)))))
		x.stall(false)
	case s.stream == nil:
	case action == stepRead && s.reading.CompareAndSwap(false, true):
		go x.read(s, int(min(n, maxWrite)))
	case action == stepWrite && s.writing.CompareAndSwap(false, true):
		go func() {
			defer s.writing.Store(false)
			written, _ := s.stream.Write(patternAt(id, s.written, int(min(n, maxWrite))))
			s.written += written
		}()
	case action == stepClose:
		_ = s.stream.Close()
	case action == stepReset:
		s.sent.Store(-1) // unread data is dropped
		s.stream.Reset()
	}
}

func (x *muxModel) open() {
	get := x.m.OpenStream
	if x.m.opt.Accept > 0 {
		get = x.m.AcceptStream
	}
	if s, err := get(x.t.Context()); err == nil {
		stream := s.(*muxStream)
		if int(stream.id) < len(x.streams) {
			x.streams[stream.id].stream = stream
		}
	}
}

func (x *muxModel) sendFrame(kind byte, id, n uint32) {
	if Cause(x.m) != nil {
		return
	}
	s := &x.streams[id]
	frame := muxFrame(kind, id, n, 0)
	if (kind == frameData || kind == frameClose) && n <= muxData {
		frame = append(frame, patternAt(id, int(max(s.sent.Load(), 0)), int(n))...)
	}
	switch {
	case kind == frameData && s.sent.Load() >= 0 && !s.peerEnded.Load():
		s.sent.Add(int64(n))
	case kind == frameCredit:
		s.granted.Add(int64(n))
	case kind == frameEnd:
		s.peerEnded.Store(true)
	}
	_, _ = x.peer.Write(frame)
	synctest.Wait()
	if Cause(x.m) != nil {
		x.stall(false)
	}
}

func (x *muxModel) read(s *streamModel, size int) {
	defer s.reading.Store(false)
	buf := make([]byte, size)
	n, err := s.stream.Read(buf)
	if x.garbled.Load() {
		return
	}
	if !bytes.Equal(buf[:n], patternAt(s.stream.id, s.read, n)) {
		x.t.Errorf("stream %d: the bytes at %d are not those that were sent", s.stream.id, s.read)
	}
	s.read += n
	if sent := s.sent.Load(); errors.Is(err, io.EOF) && (!s.peerEnded.Load() || sent >= 0 && int64(s.read) != sent) {
		x.t.Errorf("stream %d: EOF after %d bytes, want it after %d bytes and an end frame", s.stream.id, s.read, sent)
	}
}

func (x *muxModel) stall(on bool) {
	var next *chan struct{}
	if on {
		next = new(make(chan struct{}))
	}
	if before := x.resume.Swap(next); before != nil {
		close(*before)
	}
}

// listen checks the frames that the mux sends.
func (x *muxModel) listen() {
	for {
		if resume := x.resume.Load(); resume != nil {
			<-*resume
		}
		var head [muxHead]byte
		if _, err := io.ReadFull(x.peer, head[:]); err != nil {
			return
		}
		kind, id, n := head[0], binary.BigEndian.Uint32(head[1:]), int(binary.BigEndian.Uint32(head[5:]))
		if kind < frameOpen || kind > frameClose || kind == frameData && n > muxData || kind == frameClose && n > muxReason {
			x.t.Errorf("the mux sent the header %x, want a valid frame", head)
			return
		}
		if kind != frameData && kind != frameClose {
			continue
		}
		data := make([]byte, n)
		if _, err := io.ReadFull(x.peer, data); err != nil || kind == frameClose || x.garbled.Load() {
			continue
		}
		s := &x.streams[id]
		if !bytes.Equal(data, patternAt(id, s.arrived, n)) {
			x.t.Errorf("stream %d: the bytes at %d are not those that were written", id, s.arrived)
		}
		if s.arrived += n; int64(s.arrived) > firstWindow+s.granted.Load() {
			x.t.Errorf("stream %d: %d bytes were sent, want at most the credit of %d", id, s.arrived, firstWindow+s.granted.Load())
		}
	}
}

// checkBounds lets the mux settle. It must stay within its limits and leave no writer waiting
// that has both credit and room.
func (x *muxModel) checkBounds() {
	synctest.Wait()
	m := x.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if (m.opt.Accept > 0 && max(len(m.streams), len(m.pending)) > m.opt.Accept) || m.queued() > muxBacklog+muxHead+muxData {
		x.t.Errorf("%d streams, %d pending and %d bytes queued, want all within their limits", len(m.streams), len(m.pending), m.queued())
	}
	for id, s := range m.streams {
		if len(s.unread) > s.window || s.window > fuzzWindow {
			x.t.Errorf("stream %d buffers %d bytes in a window of %d, want at most %d", id, len(s.unread), s.window, fuzzWindow)
		}
		if int(id) < len(x.streams) && x.streams[id].writing.Load() && s.credit > 0 && m.queued() < muxQueue {
			x.t.Errorf("stream %d waits with a credit of %d and %d bytes queued, want it to write", id, s.credit, m.queued())
		}
	}
}

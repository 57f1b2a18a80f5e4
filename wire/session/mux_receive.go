package session

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// errMuxProtocol says that the other side sent a frame that a mux must not get.
var errMuxProtocol = errors.New("the peer violated the protocol")

// minBuffer holds the frames of a short sub-task.
const minBuffer = 512

// receive passes frames to their streams until the connection ends.
func (m *mux) receive() {
	r := bufio.NewReaderSize(m.rw, max(m.opt.Buffer, minBuffer))
	var err error
	for err == nil {
		err = m.receiveFrame(r)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.end(err)
}

func (m *mux) receiveFrame(r *bufio.Reader) error {
	head, err := r.Peek(muxHead)
	if err != nil {
		return err
	}
	kind, id, n := head[0], binary.BigEndian.Uint32(head[1:]), int(binary.BigEndian.Uint32(head[5:]))
	_, _ = r.Discard(muxHead) // they are in the buffer
	// Only an int of 32 bits wraps.
	if n < 0 {
		return fmt.Errorf("%w: a frame of %d bytes", errMuxProtocol, uint32(n))
	}
	var data []byte
	if kind == frameData || kind == frameClose {
		if n > muxData {
			return fmt.Errorf("%w: a frame of %d bytes", errMuxProtocol, n)
		}
		data = make([]byte, n)
		if _, err := io.ReadFull(r, data); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.received++
	switch s := m.streams[id]; {
	case m.ctx.Err() != nil:
		return m.ctx.Err()
	case kind == frameClose:
		return &ClosedError{Code: Code(id), Reason: string(data[:min(n, muxReason)])}
	case kind == frameOpen:
		return m.peerOpened(id)
	case id > m.last:
		return fmt.Errorf("%w: stream %d was never opened", errMuxProtocol, id)
	case s == nil: // it was reset while the frame was on its way
		return nil
	default:
		return s.received(kind, n, data)
	}
}

// peerOpened makes a stream that the other side has opened. mu is held.
func (m *mux) peerOpened(id uint32) error {
	if id != m.last+1 || len(m.streams) >= m.opt.Accept || len(m.pending) >= m.opt.Accept {
		return fmt.Errorf("%w: too many streams, or a stream opened out of order", errMuxProtocol)
	}
	if m.pending = append(m.pending, m.newStream()); len(m.pending) == 1 {
		m.opened <- struct{}{}
	}
	return nil
}

// received takes in a frame of the stream. mu is held.
func (s *muxStream) received(kind byte, n int, data []byte) error {
	defer s.changed.Broadcast()
	switch {
	case kind == frameData && !s.peerEnded && len(s.unread)+s.consumed+n <= s.window:
		if len(s.unread) == 0 {
			s.unread = data
		} else {
			s.unread = append(s.unread, data...)
		}
	case kind == frameCredit && n <= math.MaxInt32-s.credit:
		s.credit += n
	case kind == frameEnd:
		s.peerEnded = true
		s.forgetIfEnded()
	case kind == frameReset:
		s.fail(ErrReset)
	default:
		return fmt.Errorf("%w: unexpected frame of kind %d on stream %d", errMuxProtocol, kind, s.id)
	}
	return nil
}

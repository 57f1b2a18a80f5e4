package session

import (
	"context"
	"io"
	"net"
	"sync"
)

// muxStream is a stream of a mux, whose mutex guards it.
type muxStream struct {
	m       *mux
	id      uint32
	changed sync.Cond
	ctx     context.Context // made when it is asked for
	cancel  context.CancelCauseFunc
	err     error // why the stream is over

	unread    []byte
	consumed  int // bytes read since the other side last got credit
	window    int
	peerEnded bool

	credit int  // bytes that may be sent
	inLine bool // it is in mux.waiting
	ended  bool
}

// newStream makes the next stream. mu is held.
func (m *mux) newStream() *muxStream {
	m.last++
	s := &muxStream{m: m, id: m.last, window: firstWindow, credit: firstWindow}
	s.changed.L = &m.mu
	m.streams[s.id] = s
	return s
}

// Read returns all that arrived before it reports the end of the stream.
func (s *muxStream) Read(p []byte) (int, error) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	for len(s.unread) == 0 {
		if s.peerEnded {
			return 0, io.EOF
		}
		if s.err != nil {
			return 0, s.err
		}
		s.changed.Wait()
	}
	n := copy(p, s.unread)
	if s.unread = s.unread[n:]; len(s.unread) == 0 {
		s.unread = nil
	}
	// Credit is sent often: on a slow upload it is the only evidence that the peer is alive.
	if s.consumed += n; s.consumed >= firstWindow/2 && s.err == nil {
		growth := max(0, min(3*s.consumed, s.m.opt.Window-s.window))
		s.m.send(frameCredit, s.id, s.consumed+growth, nil)
		s.window, s.consumed = s.window+growth, 0
	}
	return n, nil
}

func (s *muxStream) Write(p []byte) (written int, err error) {
	m := s.m
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.wakeWriter()
	for len(p) > 0 {
		switch {
		case s.err != nil:
			return written, s.err
		case s.ended:
			return written, net.ErrClosed
		case s.credit == 0, s.inLine:
			s.changed.Wait()
		case m.queued() >= muxQueue:
			s.inLine, m.waiting = true, append(m.waiting, s)
		default:
			n := min(len(p), s.credit, muxData)
			m.send(frameData, s.id, n, p[:n])
			s.credit, written, p = s.credit-n, written+n, p[n:]
		}
	}
	return written, nil
}

func (s *muxStream) Close() error {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.err == nil && !s.ended {
		s.ended = true
		s.m.send(frameEnd, s.id, 0, nil)
		s.forgetIfEnded()
		s.changed.Broadcast()
	}
	return nil
}

func (s *muxStream) Reset() {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.unread = nil
	if s.err == nil {
		s.m.send(frameReset, s.id, 0, nil)
		s.fail(net.ErrClosed)
	}
}

func (s *muxStream) Context() context.Context {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancelCause(context.Background())
		if s.err != nil {
			s.cancel(s.err)
		}
	}
	return s.ctx
}

// forgetIfEnded drops a stream that both sides have closed. mu is held.
func (s *muxStream) forgetIfEnded() {
	if s.ended && s.peerEnded {
		s.fail(net.ErrClosed)
	}
}

// fail ends the stream. mu is held.
func (s *muxStream) fail(err error) {
	s.err = err
	delete(s.m.streams, s.id)
	if s.cancel != nil {
		s.cancel(err)
	}
	s.changed.Broadcast()
}

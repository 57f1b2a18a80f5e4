package session

import (
	"context"
	"crypto/ed25519"
	"io"
	"net"
	"sync"

	"github.com/quic-go/quic-go"
)

// pooledALPN names a connection that outlives runs. The controller opens a stream on it for
// each link, which is a mux.
const pooledALPN = "volant-pool"

// DialPooled is Dial for a connection that outlives runs.
func (e *Endpoint) DialPooled(ctx context.Context, addr net.Addr, pin ed25519.PublicKey) (Conn, error) {
	return e.dial(ctx, addr, pin, pooledALPN)
}

// Pooled reports whether a connection was made by DialPooled.
func Pooled(c Conn) bool {
	q, ok := c.(*quicConn)
	return ok && q.credit != nil
}

// OpenPooled opens the stream for a link. It writes one byte, since QUIC tells the other side
// of a stream only with its first data.
func OpenPooled(ctx context.Context, c Conn) (Stream, error) {
	s, err := c.OpenStream(ctx)
	if err == nil {
		_, err = s.Write([]byte{0})
	}
	return s, err
}

// AcceptPooled returns the next stream of OpenPooled.
func AcceptPooled(ctx context.Context, c Conn) (Stream, error) {
	for {
		s, err := c.AcceptStream(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(s, make([]byte, 1)); err == nil {
			return s, nil
		}
		s.Reset()
	}
}

// creditBatch is for how many streams of a pooled connection the agent returns credit at once.
const creditBatch = 8

// streamCredit returns the credit for streams in batches. Otherwise the end of each link costs a
// packet that allows one more stream, and its acknowledgment.
type streamCredit struct {
	mu   sync.Mutex // guards held
	held []*quic.Stream
}

// accepted takes a new stream. A nil streamCredit returns its credit as soon as it ends.
func (c *streamCredit) accepted(s *quic.Stream) {
	if c == nil {
		s.ReleaseStreamCredit()
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.held) == creditBatch {
		for _, earlier := range c.held {
			earlier.ReleaseStreamCredit()
		}
		c.held = nil
	}
	c.held = append(c.held, s)
}

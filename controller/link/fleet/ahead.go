package fleet

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"volant/internal/compress"
	"volant/wire"
)

// Reading is what an agent reads ahead after a sub-task: the answers to requests that will
// probably be made next.
type Reading struct {
	Tasks [][]byte          // the guesses, encoded Tasks without IDs
	Agent ed25519.PublicKey // the agent that they may be sent to

	mu      sync.Mutex // guards what follows
	c       *conn      // they were sent over; nil: they were not
	id      wire.TaskID
	parts   []*wire.Ahead // that were received and not decompressed
	count   int           // of the outcomes that were received
	size    int           // of the parts that were received
	first   int           // the guess that bodies[0] answers
	bodies  [][]byte      // the outcomes of the part that was decompressed last
	ended   bool          // nothing more comes
	changed chan struct{} // closed with the next change; nil: nobody waits
}

// aheadTimeout is how long to wait for an expected answer, counted from the previous one, before the
// request is sent normally.
const aheadTimeout = time.Second

// begin returns the encoded guesses, or nil if the connection leads to another agent or sentOver has
// dropped them.
func (r *Reading) begin(c *conn, id wire.TaskID) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.c, r.parts, r.bodies, r.count, r.ended = nil, nil, nil, 0, true
	if len(r.Tasks) == 0 || r.Tasks[0] == nil || len(r.Agent) == 0 || !r.Agent.Equal(c.quic.Peer()) {
		return nil
	}
	g := c.f.guesses.Load()
	if g == nil || !slices.EqualFunc(g.tasks, r.Tasks, bytes.Equal) {
		g = &guesses{tasks: r.Tasks}
		_, _ = wire.Encoded(func(b []byte) ([]byte, error) { // only for its buffer
			b = (&wire.Guesses{Tasks: r.Tasks, Together: c.f.manyHosts()}).Append(b)
			g.encoded = compress.Encode(b)
			return b[:0], nil
		})
		c.f.guesses.Store(g)
	}
	r.c, r.id, r.ended = c, id, false
	return g.encoded
}

// guesses are the most recently encoded guesses. Most hosts of a play get the same ones.
type guesses struct {
	tasks   [][]byte
	encoded []byte
}

// follow makes the slot of a finished sub-task available, once the answers that are read ahead have
// arrived.
func (c *conn) follow(s *slot, r *Reading) {
	if r == nil || !r.sentOver(c) {
		c.put(s)
		return
	}
	if !c.f.spawn(func() { // ends with the agent's next Pull, or with the stream
		defer r.end()
		for {
			m, err := s.r.Read()
			if err != nil {
				s.s.Reset()
				return
			}
			switch m := m.(type) {
			case *wire.Ahead:
				err = r.take(m)
			case *wire.Pull:
				s.pulled = true
				c.put(s)
				return
			default:
				err = fmt.Errorf("got %s, expected Pull", m.Kind())
			}
			if err != nil {
				c.f.log.Warn("The agent violated the protocol", "remote", c.quic.RemoteAddr(), "err", err)
				s.s.Reset()
				return
			}
		}
	}) {
		r.end()
		s.s.Reset()
	}
}

// sentOver is called when the sub-task is done.
func (r *Reading) sentOver(c *conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Tasks = make([][]byte, len(r.Tasks)) // they are not sent again, and may take much memory
	return r.c == c
}

// take stores the next answer.
func (r *Reading) take(m *wire.Ahead) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended || int(m.N) != r.count || uint64(max(m.Count, 1)) > uint64(len(r.Tasks)-r.count) {
		return errors.New("unsolicited response")
	}
	r.size += len(m.Data)
	if r.size > 2*wire.MaxAheadBytes {
		return errors.New("the responses are too large")
	}
	if len(m.Data) == 0 {
		r.ended = true
	} else {
		r.parts, r.count = append(r.parts, m), r.count+int(max(m.Count, 1))
	}
	r.wakeWaiters()
	return nil
}

// body returns the encoded outcome of guess i, which was received, or nil if it is malformed.
// Outcomes stay compressed until they are needed, and earlier ones are dropped. mu is held.
func (r *Reading) body(i int) []byte {
	for len(r.parts) > 0 && int(r.parts[0].N) <= i {
		m := r.parts[0]
		r.parts[0], r.parts = nil, r.parts[1:]
		r.first, r.bodies = int(m.N), nil
		if i >= int(m.N+max(m.Count, 1)) {
			continue
		}
		b, _ := compress.Decode(m.Data, wire.MaxAheadBytes) // nil after an error
		if m.Count == 0 {
			r.bodies = [][]byte{b}
		}
		for range m.Count {
			size, n := binary.Uvarint(b)
			if n <= 0 || size > uint64(len(b)-n) {
				break
			}
			r.bodies, b = append(r.bodies, b[n:][:size]), b[n:][size:]
		}
	}
	if i < r.first || i-r.first >= len(r.bodies) {
		return nil
	}
	return r.bodies[i-r.first]
}

// wakeWaiters wakes the callers of Answer. mu is held.
func (r *Reading) wakeWaiters() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

func (r *Reading) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	r.wakeWaiters()
}

// Answer returns the answer to guess i, and waits for it while it is expected. It returns nil if the
// agent gave none, and the caller must then make the request.
func (r *Reading) Answer(ctx context.Context, i int) *Answer {
	begin := time.Now()
	for {
		r.mu.Lock()
		if i < r.count {
			out, body := r.c.f.readable(r.body(i))
			r.mu.Unlock()
			if out.Fault != nil || !out.ReadOnly {
				return nil
			}
			return &Answer{Outcome: out, Body: body, Agent: r.Agent, Total: time.Since(begin), Acknowledge: func() {}}
		}
		if r.ended {
			r.mu.Unlock()
			return nil
		}
		if r.changed == nil {
			r.changed = make(chan struct{})
		}
		changed := r.changed
		r.mu.Unlock()
		late := time.NewTimer(aheadTimeout)
		select {
		case <-changed:
			late.Stop()
		case <-late.C:
			return nil
		case <-ctx.Done():
			late.Stop()
			return nil
		}
	}
}

// Count returns how many answers have arrived so far.
func (r *Reading) Count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count
}

// Use tells the agent, with the next sub-task or after a delay, that answer i replaced a request.
func (r *Reading) Use(i int) {
	r.mu.Lock()
	c, id := r.c, r.id
	r.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := slices.IndexFunc(c.used, func(u *wire.Used) bool { return u.ID == id }); at >= 0 {
		c.used[at].N = append(c.used[at].N, uint32(i))
		return
	}
	if c.used = append(c.used, &wire.Used{ID: id, N: []uint32{uint32(i)}}); len(c.acks)+len(c.used) == 1 {
		c.ackSince = time.Now()
	}
	c.wakeAcks()
}

func (c *conn) takeUsed() []*wire.Used {
	c.mu.Lock()
	defer c.mu.Unlock()
	used := c.used
	c.used = nil
	return used
}

package outbound

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"volant/internal/unixsock"
	"volant/wire/session"
)

// many stands in place of an agent's key. It says that a mux follows, with a request on each
// of its streams.
const many = "volant: many links on one socket"

const (
	maxLocalLinks = 1 << 18 // of one run
	localBuffer   = 64 << 10
)

// Client is a run's end of a local socket. One connection carries the streams to all hosts,
// so that thousands of them take one descriptor and few system calls.
type Client struct {
	Socket string

	mu   sync.Mutex // guards conn
	conn session.Conn
}

// Open opens a stream. It connects again if the other process was restarted.
func (c *Client) Open(ctx context.Context) (session.Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn == nil || c.conn.Context().Err() != nil {
		socket, err := unixsock.Dial(ctx, c.Socket)
		if err != nil {
			return nil, err
		}
		if _, err := io.WriteString(socket, many); err != nil {
			return nil, errors.Join(err, socket.Close())
		}
		c.conn = session.NewMux(socket, session.MuxOptions{Buffer: localBuffer})
	}
	return c.conn.OpenStream(ctx)
}

// Close ends all streams.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn == nil {
		return nil
	}
	return c.conn.Close(session.CodeDone, "")
}

// Ask asks the relay for an agent. From then on rw leads to that agent.
func Ask(rw io.ReadWriter, agent ed25519.PublicKey) (w Welcome, err error) {
	if _, err = rw.Write(agent); err == nil {
		err = Read(rw, &w)
	}
	if err != nil {
		return w, fmt.Errorf("contacting the relay: %w", err)
	}
	if w.Refused != "" {
		return w, errors.New(w.Refused)
	}
	return w, nil
}

// ServeLocal calls serve for each agent that a run asks for on a local connection, and closes
// what it gave to serve afterward. It returns when the run has gone or ctx has ended.
func ServeLocal(ctx context.Context, c net.Conn, serve func(ctx context.Context, run io.ReadWriteCloser, agent ed25519.PublicKey)) {
	defer c.Close() //nolint:errcheck // the run has gone
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	key, err := readRequest(c)
	if err != nil {
		return
	}
	if string(key) != many {
		serve(ctx, c, key)
		return
	}
	conn := session.NewMux(c, session.MuxOptions{Accept: maxLocalLinks, Buffer: localBuffer})
	var links sync.WaitGroup
	defer links.Wait()
	for {
		s, err := conn.AcceptStream(conn.Context())
		if err != nil {
			return
		}
		links.Go(func() { // ends with the stream
			defer s.Reset()
			if key, err := readRequest(s); err == nil {
				serve(s.Context(), Local{s}, key)
			}
		})
	}
}

// readRequest reads which agent a run asks for.
func readRequest(r io.Reader) (ed25519.PublicKey, error) {
	key := make(ed25519.PublicKey, ed25519.PublicKeySize)
	_, err := io.ReadFull(r, key)
	return key, err
}

// Local is a stream of a local socket. Close ends both directions; what was written before
// still arrives.
type Local struct{ session.Stream }

// Close implements io.Closer.
func (l Local) Close() error {
	l.Reset()
	return nil
}

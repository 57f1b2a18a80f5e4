package fleet

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"volant/wire/outbound"
	"volant/wire/session"
)

// Relay is the route to an outbound agent, which connects to the server because its host accepts no
// connections.
type Relay struct {
	Socket string            // of the server
	Agent  ed25519.PublicKey // its key
}

// Values of Target.Way.
const (
	WayRelay = "relay"
	WayAny   = "any"
)

// Files of the server in the state directory of its runs.
const (
	RelaySocket = "relay.sock" // leads to agents that call
	CallFile    = "call.json"  // what an agent has to know to call
)

const maxCall = 32 << 10

// serverCall returns what an agent needs to connect to the server, or nil if there is none.
func (f *Fleet) serverCall() json.RawMessage {
	file, err := os.Open(filepath.Join(f.cfg.StateDir, CallFile))
	if err == nil {
		defer file.Close() //nolint:errcheck // only read
		var text []byte
		if text, err = io.ReadAll(io.LimitReader(file, maxCall)); err == nil && json.Valid(text) {
			return text
		}
	}
	f.log.Warn("Agents are not configured to connect to a server: this requires volant serve with a relay and the same directory", "err", err)
	return nil
}

// anyWay connects to an agent that was installed over SSH and also connects to the server: through the
// server, or by whichever route answers first.
func (d *dialer) anyWay(ctx context.Context, p *pin) (*conn, error) {
	d.noteRouted(p.Agent)
	relayed := func(ctx context.Context) (*conn, error) {
		return d.viaRelay(ctx, &Relay{Socket: filepath.Join(d.f.cfg.StateDir, RelaySocket), Agent: p.Agent})
	}
	if d.target.Way == WayRelay || p.Address == "" {
		return relayed(ctx)
	}
	return d.race(ctx, func(ctx context.Context, began func()) (*conn, error) {
		c, err := d.callNow(ctx, callTimeout, nil, began)
		if err != nil {
			return relayed(ctx)
		}
		return c, nil
	}, relayed)
}

// relayWithin bounds each wait for the relay. It is longer than the relay takes to notice a dead
// agent, and than it waits for agents to reconnect after it has started.
const relayWithin = 45 * time.Second

// relayError says why the relay does not lead to an agent.
type relayError struct {
	err        error
	serverGone bool // it may be restarting, or the agent may be moving to another
}

// restartWithin is how long a host's first link waits for a server that restarts.
const restartWithin = 10 * time.Second

// serverRestarts reports whether a first link that failed is worth another attempt.
func serverRestarts(err error, since time.Time) bool {
	e, ok := errors.AsType[*relayError](err)
	return ok && e.serverGone && time.Since(since) < restartWithin
}

func (e *relayError) Error() string {
	return "Failed to reach the host through the server: " + e.err.Error()
}
func (e *relayError) Unwrap() error { return e.err }

// viaRelay makes a link to an agent through its connection to the server.
func (d *dialer) viaRelay(ctx context.Context, r *Relay) (*conn, error) {
	asking, cancel := context.WithTimeout(ctx, relayWithin)
	defer cancel()
	s, err := d.f.socket(r.Socket).Open(asking)
	if err != nil {
		return nil, &relayError{fmt.Errorf("volant serve is not running on this machine, or uses another directory: %w", err), true}
	}
	stop := context.AfterFunc(asking, s.Reset)
	w, err := outbound.Ask(s, r.Agent)
	if !stop() {
		err = context.Cause(asking)
	}
	var c *conn
	if err == nil {
		c, err = d.f.overRelay(ctx, outbound.Local{Stream: s}, r.Agent, w.Streams)
	}
	if err != nil {
		s.Reset()
		// A stream is reset when its agent loses the connection, as when it changes servers.
		if errors.Is(err, session.ErrReset) {
			err = fmt.Errorf("the connection between the server and the agent has ended: %w", err)
		}
		return nil, &relayError{err, errors.Is(err, session.ErrLost) || errors.Is(err, session.ErrReset)}
	}
	return c, nil
}

// overRelay performs the handshake with the agent at the other end of a stream of the relay.
func (f *Fleet) overRelay(ctx context.Context, rw io.ReadWriteCloser, agent ed25519.PublicKey, streams bool) (c *conn, err error) {
	release, err := f.backlog.acquire(ctx, f.dials)
	if err != nil {
		return nil, err
	}
	defer release()
	if !streams {
		return f.tunnel(ctx, rw, agent, "")
	}
	defer f.countConnect("relay", time.Now(), &err)
	// The relay has the agent's connection, and ends the stream if that dies. A shorter timeout
	// would report hosts as unreachable whenever the server is busy.
	ctx, cancel := context.WithTimeoutCause(ctx, relayWithin, errSilent)
	defer cancel()
	link, err := f.id.DialStream(ctx, rw, agent)
	if err != nil {
		if ctx.Err() != nil {
			err = errSilent
		}
		return nil, err
	}
	if c, err = f.greet(ctx, link, "", nil); err != nil {
		_ = link.Close(session.CodeProtocol, err.Error())
	}
	return c, err
}

// socket is the run's connection to a local socket.
func (f *Fleet) socket(path string) *outbound.Client {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sockets[path] == nil {
		f.sockets[path] = &outbound.Client{Socket: path}
	}
	return f.sockets[path]
}

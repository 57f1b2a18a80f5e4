package relay

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"time"

	"volant/internal/panics"
	"volant/wire/outbound"
)

// ListenRuns opens the socket through which runs ask for agents. Every user of the machine may connect to it:
// Access decides, and agents accept only keys that they know.
func ListenRuns(path string) (*net.UnixListener, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) { // left by a server that was killed
		return nil, fmt.Errorf("opening the socket for runs: %w", err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: path})
	if err != nil {
		return nil, fmt.Errorf("opening the socket for runs: %w", err)
	}
	if err := os.Chmod(path, 0o666); err != nil {
		return nil, errors.Join(fmt.Errorf("opening the socket for runs: %w", err), l.Close())
	}
	return l, nil
}

// ServeRuns serves a further socket from ListenRuns until ctx ends, and closes it.
func (r *Relay) ServeRuns(ctx context.Context, l *net.UnixListener) {
	context.AfterFunc(ctx, func() { _ = l.Close() })
	r.acceptRuns(ctx, l)
}

// acceptRuns connects runs to agents until l is closed.
func (r *Relay) acceptRuns(ctx context.Context, l *net.UnixListener) {
	places := make(chan struct{}, maxRuns)
	runs := panics.Group{Log: r.Log}
	defer runs.Wait()
	for {
		c, err := l.AcceptUnix()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			r.Log.Warn("Connecting a run to an agent failed", "error", err)
			time.Sleep(100 * time.Millisecond)
			continue
		}
		places <- struct{}{}
		runs.Go(func() { // ends with the run's connection, or with ctx
			defer func() { <-places }()
			outbound.ServeLocal(ctx, c, r.forwarder(r.Access.peerUser(c)))
		})
	}
}

// forwarder returns a function that connects a user's run with an agent until either ends.
func (r *Relay) forwarder(user string) func(context.Context, io.ReadWriteCloser, ed25519.PublicKey) {
	return func(ctx context.Context, run io.ReadWriteCloser, key ed25519.PublicKey) {
		r.connect(ctx, user, run, key, func(ctx context.Context) (io.ReadWriteCloser, outbound.Welcome) { return r.open(ctx, user, key) })
	}
}

// connect joins a run with the stream that open returns, for as long as its user may reach the agent.
func (r *Relay) connect(ctx context.Context, user string, run io.ReadWriteCloser, key ed25519.PublicKey, open func(context.Context) (io.ReadWriteCloser, outbound.Welcome)) {
	ctx, done, ok := r.authorize(ctx, user, key)
	defer done()
	if !ok {
		_ = outbound.Write(run, outbound.Welcome{Refused: notAllowed}) // the run may have gone
		return
	}
	stream, w := open(ctx)
	_ = outbound.Write(run, w) // Splice notices a run that has gone
	if stream != nil {
		outbound.Splice(ctx, run, stream)
	}
}

// open opens a stream to an agent. Where there is none, the answer for the run says why.
func (r *Relay) open(ctx context.Context, user string, key ed25519.PublicKey) (io.ReadWriteCloser, outbound.Welcome) {
	switch here, at := r.find(ctx, key); {
	case here != nil:
		return here.open(ctx)
	case at != nil:
		return at.open(ctx, user, key)
	}
	return nil, outbound.Welcome{Refused: r.Hosts.absent(ctx, key)}
}

// open is Relay.open for an agent that is connected here. A nil agent has left.
func (a *agent) open(ctx context.Context) (io.ReadWriteCloser, outbound.Welcome) {
	if a != nil {
		if stream, err := a.conn.OpenStream(ctx); err == nil {
			return outbound.Channel{Stream: stream}, outbound.Welcome{Streams: a.streams}
		}
	}
	return nil, outbound.Welcome{Refused: "the agent has just disconnected"}
}

// find returns an agent that is connected here, or the peer that has it. It waits for one only
// while agents come back after a start of the relay or the loss of a peer.
func (r *Relay) find(ctx context.Context, key ed25519.PublicKey) (here *agent, at *peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if here, at, _ = r.locate(key); here != nil || at != nil {
		return here, at
	}
	// A host that was shut down after it had come back would otherwise delay every run.
	if !r.agentsAreReturning() || r.returned[string(key)] {
		return nil, nil
	}
	came := r.awaited[string(key)]
	if came == nil {
		came = make(chan struct{})
		r.awaited[string(key)] = came
	}
	r.mu.Unlock()
	select {
	case <-came:
	case <-ctx.Done():
	case <-time.After(waitFor):
	}
	r.mu.Lock()
	here, at, _ = r.locate(key)
	return here, at
}

// agentsAreReturning reports whether the relay has just started, or has just lost a peer. The
// caller holds mu.
func (r *Relay) agentsAreReturning() bool {
	return time.Since(r.Begun) <= reconnectGrace || time.Since(r.peerLost) <= reconnectGrace
}

// arrived wakes the runs that wait for an agent. The caller holds mu.
func (r *Relay) arrived(key ed25519.PublicKey) {
	if r.agentsAreReturning() {
		r.returned[string(key)] = true
	}
	if came := r.awaited[string(key)]; came != nil {
		close(came)
		delete(r.awaited, string(key))
	}
}

package session

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"volant/wire"
)

// linkWindow is how far the window of a link's stream grows.
const linkWindow = 4 << 20

// ControllerMux is the controller's end of a link over a stream that is secured already.
func ControllerMux(rw io.ReadWriteCloser, agent ed25519.PublicKey, remote string, rtt time.Duration) Conn {
	// Slots that the agent has closed count until the controller next looks for an idle one.
	return NewMux(rw, MuxOptions{Accept: 2 * wire.MaxSlots, Window: linkWindow, Peer: agent, Remote: remote, RTT: rtt})
}

// AgentMux is the other end of ControllerMux.
func AgentMux(rw io.ReadWriteCloser, controller ed25519.PublicKey, remote string) Conn {
	return NewMux(rw, MuxOptions{Window: linkWindow, Peer: controller, Remote: remote})
}

// DialStream makes a link over a stream that is not trusted: TLS 1.3 with the pinned keys of
// both sides, and a mux inside. It takes over rw. Errors are those of Endpoint.Dial.
func (id *Identity) DialStream(ctx context.Context, rw io.ReadWriteCloser, pin ed25519.PublicKey) (Conn, error) {
	begin := time.Now()
	c := tls.Client(plainConn{rw}, id.dialConfig(pin))
	if err := c.HandshakeContext(ctx); err != nil {
		_ = rw.Close()
		return nil, err
	}
	return ControllerMux(secured{c}, pin, "relay", time.Since(begin)), nil
}

// AcceptStream is the other end of DialStream. allow is as for Endpoint.Listen.
func (id *Identity) AcceptStream(ctx context.Context, rw io.ReadWriteCloser, allow func(ed25519.PublicKey) error) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	c := tls.Server(plainConn{rw}, id.tlsConfig(allow))
	var peer ed25519.PublicKey
	err := c.HandshakeContext(ctx)
	if err == nil {
		peer, err = peerKey(c.ConnectionState())
	}
	if err != nil {
		_ = rw.Close()
		return nil, err
	}
	return AgentMux(secured{c}, peer, "relay"), nil
}

// secured is a TLS connection under a mux.
type secured struct{ *tls.Conn }

// Read reports a refused key as QUIC does: in TLS 1.3 the alert comes after the handshake.
func (s secured) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && op.Err.Error() == "tls: bad certificate" {
		err = fmt.Errorf("%w: %w", ErrNotServed, err)
	}
	return n, err
}

// Close sends no close_notify, which could block. The mux has its own last frame.
func (s secured) Close() error { return s.NetConn().Close() }

// plainConn is a stream as crypto/tls wants it. It has no deadlines: closing ends every wait.
type plainConn struct{ io.ReadWriteCloser }

func (plainConn) LocalAddr() net.Addr              { return TunnelAddr }
func (plainConn) RemoteAddr() net.Addr             { return TunnelAddr }
func (plainConn) SetDeadline(time.Time) error      { return nil }
func (plainConn) SetReadDeadline(time.Time) error  { return nil }
func (plainConn) SetWriteDeadline(time.Time) error { return nil }

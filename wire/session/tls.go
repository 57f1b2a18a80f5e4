package session

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// Some networks allow only outbound TCP with TLS. There the datagrams of a connection are sent inside a TLS
// connection, and both sides prove their keys as usual.

// tlsLinger is how long the TLS connection outlives the one inside, so that its last packets are delivered.
const tlsLinger = 100 * time.Millisecond

// DialTLS connects over TCP to a side that owns the pinned key.
func (id *Identity) DialTLS(ctx context.Context, address string, pin ed25519.PublicKey) (Conn, error) {
	tcp, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("dialling %s: %w", address, err)
	}
	return id.DialTLSOver(ctx, tcp, address, pin)
}

// DialTLSOver is DialTLS over an open connection to the address, which it owns.
func (id *Identity) DialTLSOver(ctx context.Context, tcp net.Conn, address string, pin ed25519.PublicKey) (Conn, error) {
	config := id.tlsConfig(pinned(pin))
	config.ServerName, _, _ = net.SplitHostPort(address) // proxies and load balancers route by it
	c := tls.Client(tcp, config)
	if err := c.HandshakeContext(ctx); err != nil {
		_ = tcp.Close()
		return nil, fmt.Errorf("dialling %s: %w", address, err)
	}
	e := NewTunnel(c, id)
	conn, err := e.Dial(ctx, TunnelAddr, pin)
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	e.EndWith(conn)
	return conn, nil
}

// SpeaksLinks reports whether the client of a connection with TLSConfig is a DialTLS.
func SpeaksLinks(c *tls.Conn) bool { return c.ConnectionState().NegotiatedProtocol == alpn }

// OffersLinks is SpeaksLinks before the handshake.
func OffersLinks(hello *tls.ClientHelloInfo) bool {
	return slices.Contains(hello.SupportedProtos, alpn)
}

// AcceptTLS accepts the connection inside c, whose handshake is done, and owns c.
func (id *Identity) AcceptTLS(ctx context.Context, c *tls.Conn, allow func(ed25519.PublicKey) error) (Conn, error) {
	e := NewTunnel(c, id)
	l, err := e.Listen(allow)
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := l.Accept(ctx)
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	e.EndWith(conn)
	return conn, nil
}

// EndWith closes the endpoint after its only connection.
func (e *Endpoint) EndWith(c Conn) {
	context.AfterFunc(c.Context(), func() {
		time.Sleep(tlsLinger)
		_ = e.Close()
	})
}

// pinned accepts one key alone.
func pinned(pin ed25519.PublicKey) func(ed25519.PublicKey) error {
	return func(k ed25519.PublicKey) error {
		if !pin.Equal(k) {
			return ErrPin
		}
		return nil
	}
}

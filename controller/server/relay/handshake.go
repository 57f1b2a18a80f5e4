package relay

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"volant/internal/wait"
	"volant/wire/session"
)

// Handshakes share the processors, so without a limit all those of a storm time out together. With
// it, a slower relay frees its places later and so admits fewer.
const (
	handshakesPerCore = 32
	// handshakeLease is how long a handshake keeps its place. One that takes longer continues.
	handshakeLease = 2 * time.Second
	// An HTTP client waits for a place, since the enrollment command does not repeat its request.
	webWait  = 30 * time.Second
	webRetry = 500 * time.Millisecond // at most
)

var errBusy = errors.New("too many clients are connecting at once")

// admitAgent takes a place for the handshakes of an agent, over UDP or TCP.
func (r *Relay) admitAgent(from netip.Addr) (leave func(), ok bool) {
	if !r.greetings.hasRoom(from) { // keep would discard the finished handshake
		return nil, false
	}
	return r.agentHandshakes.enter(from)
}

// admitWeb waits for a place for the handshake of an HTTP client.
func (r *Relay) admitWeb(ctx context.Context, c net.Conn, from netip.Addr) (leave func(), ok bool) {
	ctx, cancel := context.WithTimeout(ctx, webWait)
	defer cancel()
	for {
		if leave, ok = r.webHandshakes.enter(from); ok {
			return leave, true
		}
		if !wait.Sleep(ctx, rand.N(webRetry)) {
			return nil, false
		}
		_ = c.SetDeadline(time.Now().Add(handshake)) // the wait was not the client's fault
	}
}

// handshakeTCP does the TLS handshake and, for an agent, the one inside it. conn is nil for an HTTP
// client. The place is taken when the whole ClientHello has arrived, which is before any
// cryptography, so a client that sends nothing occupies none.
func (r *Relay) handshakeTCP(ctx context.Context, c net.Conn, config *tls.Config) (t *tls.Conn, conn session.Conn, err error) {
	from := addressOf(c.RemoteAddr().String())
	var leave func()
	var admitted bool
	defer func() {
		if admitted {
			leave()
		}
	}()
	admit := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if session.OffersLinks(hello) {
			leave, admitted = r.admitAgent(from)
		} else {
			leave, admitted = r.admitWeb(ctx, c, from)
		}
		if !admitted {
			return nil, errBusy
		}
		return config.GetConfigForClient(hello)
	}
	if err := c.SetDeadline(time.Now().Add(handshake)); err != nil {
		return nil, nil, err
	}
	t = tls.Server(c, &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: admit})
	if err := t.HandshakeContext(ctx); err != nil {
		return nil, nil, err
	}
	if err := c.SetDeadline(time.Time{}); err != nil {
		return nil, nil, err
	}
	if session.SpeaksLinks(t) {
		conn, err = r.Identity.AcceptTLS(ctx, t, acceptAnyKey)
	}
	return t, conn, err
}

package session

import (
	"context"
	"crypto/ed25519"
	"errors"
	"net"
	"testing"

	"github.com/quic-go/quic-go"

	"volant/internal/testkit/testwait"
)

// TestEndpointCloseNotifiesPeers expects the peers of an endpoint to be notified at once when it closes, on either
// side.
func TestEndpointCloseNotifiesPeers(t *testing.T) {
	ends := map[string]func(t *testing.T, agent, controller *Identity) (*Endpoint, *Endpoint, net.Addr){
		"UDP": func(t *testing.T, agent, controller *Identity) (*Endpoint, *Endpoint, net.Addr) {
			a := endpoint(t, agent)
			return a, endpoint(t, controller), a.Addr()
		},
		"tunnel": func(t *testing.T, agent, controller *Identity) (*Endpoint, *Endpoint, net.Addr) {
			x, y := net.Pipe()
			return NewTunnel(x, agent), NewTunnel(y, controller), TunnelAddr
		},
	}
	for way, open := range ends {
		for _, closes := range []string{"agent", "controller"} {
			t.Run(way+", the "+closes+" closes", func(t *testing.T) {
				a, c := identity(t), identity(t)
				ea, ec, addr := open(t, a, c)
				defer ea.Close() //nolint:errcheck // closed a second time
				defer ec.Close() //nolint:errcheck // closed a second time
				l, err := ea.Listen(func(ed25519.PublicKey) error { return nil })
				if err != nil {
					t.Fatal(err)
				}
				cc, err := ec.Dial(t.Context(), addr, a.Public())
				if err != nil {
					t.Fatal(err)
				}
				ac, err := l.Accept(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				closing, other := ea, cc
				if closes == "controller" {
					closing, other = ec, ac
				}
				closing.closeWithin = testwait.Timeout
				if err := closing.Close(); err != nil {
					t.Fatal(err)
				}
				expectEndBeforeIdleTimeout(t, other)
				// A tunnel's stream ends right after the packet with the reason, and the end may be noticed
				// first.
				var told *ClosedError
				if err := Cause(other); way == "UDP" && (!errors.As(err, &told) || told.Code != CodeShutdown) {
					t.Errorf("the other side ended with: %v", err)
				}
			})
		}
	}
}

func expectEndBeforeIdleTimeout(t *testing.T, c Conn) {
	t.Helper()
	testwait.Until(t, "the connection to end", func() bool { return c.Context().Err() != nil })
	if cause := context.Cause(c.Context()); errors.As(cause, new(*quic.IdleTimeoutError)) {
		t.Fatalf("expected the connection to end before its idle timeout, got: %v", cause)
	}
}

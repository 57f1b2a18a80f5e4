package relay

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/testkit/testwait"
	"volant/wire/session"
)

func TestSlowClientsCannotKeepAllPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(4, time.Second)
		expect := func(addr string, want bool) func() {
			t.Helper()
			leave, ok := g.enter(netip.MustParseAddr(addr))
			if ok != want {
				t.Fatalf("%s: expected admission to be %v", addr, want)
			}
			return leave
		}
		late := expect("192.0.2.1", true)
		expect("192.0.2.1", true)
		expect("::ffff:192.0.2.1", false) // the other half is reserved
		expect("2001:db8::1", true)
		expect("2001:db8::2", false)
		leave := expect("192.0.2.2", true)
		expect("192.0.2.3", false)
		leave()
		expect("192.0.2.3", true)

		time.Sleep(time.Second) // the leases end
		synctest.Wait()
		late()
		if g.taken != 0 || len(g.from) != 0 {
			t.Errorf("expected no places to be taken, got %d by %v", g.taken, g.from)
		}
	})
}

func TestBusyRelayRefusesAgentsOnBothTransportsAndServesHTTP(t *testing.T) {
	s := newSite(t)
	id, err := session.NewIdentity(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	s.must(err)
	r := New(Options{Identity: id, Hosts: s.Hosts, Web: http.NotFoundHandler(), Log: s.Log})
	r.agentHandshakes, r.webHandshakes, r.greetings = newGate(1, time.Hour), newGate(1, time.Hour), newGate(1, time.Hour)
	listenUDP := func() *net.UDPConn {
		udp, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		s.must(err)
		return udp
	}
	udp := listenUDP()
	tcp, err := net.Listen("tcp4", "127.0.0.1:0")
	s.must(err)
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	served := make(chan error, 1)
	go func() { served <- r.Serve(ctx, udp, tcp) }() // ends with ctx
	defer func() { cancel(); s.must(<-served) }()
	client := session.NewEndpoint(listenUDP(), id)
	defer client.Close() //nolint:errcheck // the test is over

	idle, err := net.Dial("tcp4", tcp.Addr().String()) // it must not take the only place
	s.must(err)
	defer idle.Close() //nolint:errcheck // as above
	occupy := func(g *gate) (leave func()) {
		testwait.Until(t, "the place to be free", func() (ok bool) {
			leave, ok = g.enter(netip.MustParseAddr("192.0.2.1"))
			return ok
		})
		return leave
	}
	overUDP := func() (session.Conn, error) { return client.Dial(ctx, udp.LocalAddr(), id.Public()) }
	overTCP := func() (session.Conn, error) { return id.DialTLS(ctx, tcp.Addr().String(), id.Public()) }
	overHTTP := func() error {
		dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // the test's own relay
		c, err := dialer.DialContext(ctx, "tcp4", tcp.Addr().String())
		if err != nil {
			return err
		}
		return c.Close()
	}

	for name, g := range map[string]*gate{"handshakes": r.agentHandshakes, "greetings": r.greetings} {
		leave := occupy(g)
		if _, err := overUDP(); !session.Busy(err) {
			t.Errorf("too many %s: expected a refusal over UDP, got %v", name, err)
		}
		if _, err := overTCP(); err == nil {
			t.Errorf("too many %s: expected a refusal over TCP", name)
		}
		s.must(overHTTP())
		leave()
	}

	time.AfterFunc(100*time.Millisecond, occupy(r.webHandshakes))
	s.must(overHTTP()) // it waits for the place

	for _, dial := range []func() (session.Conn, error){overUDP, overTCP} {
		conn, err := dial()
		s.must(err)
		testwait.Until(t, "the greeting to begin", func() bool { return !r.greetings.hasRoom(netip.Addr{}) })
		occupy(r.agentHandshakes)() // the place is free although the connection is open
		s.must(conn.Close(session.CodeDone, ""))
		occupy(r.greetings)()
	}
}

// Package relaying_test checks agents that reach their controller through the relay of a server.
package relaying_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/storage/store"
	"volant/hostagent/callhome"
	"volant/hostagent/home"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
	"volant/wire/outbound"
	"volant/wire/session"
)

func identity(t *testing.T) *session.Identity {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// site is a relay with a database.
type site struct {
	*relay.Relay
	t       *testing.T
	id      *session.Identity
	address string
	socket  string
	web     http.Handler
	stop    func() // ends the relay
}

func newSite(t *testing.T) *site { return newSiteAt(t, true) }

// newSiteAt creates a relay that is reachable over UDP only if overUDP is set.
func newSiteAt(t *testing.T, overUDP bool) *site {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	db, err := store.Open(t.Context(), filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	s := &site{t: t, id: identity(t), socket: filepath.Join(t.TempDir(), "s"), web: http.NotFoundHandler()}
	s.address = freeport.Address(t).String()
	udpAddress := s.address
	if !overUDP {
		udpAddress = freeport.Address(t).String()
	}
	s.start(relay.NewHosts(db, log), udpAddress)
	return s
}

// start starts a new relay.
func (s *site) start(hosts *relay.Hosts, udpAddress string) {
	t := s.t
	t.Helper()
	s.Relay = relay.New(relay.Options{Identity: s.id, Hosts: hosts, Web: s.web, Log: hosts.Log})
	udp, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(udpAddress)))
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp4", s.address)
	if err != nil {
		t.Fatal(err)
	}
	local, err := relay.ListenRuns(s.socket)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, udp, tcp, local) }()
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(s.stop)
}

func (s *site) token(hosts int) string {
	s.t.Helper()
	token, err := s.Hosts.Enroll(s.t.Context(), &model.Enrollment{Hosts: hosts, Groups: []string{"branch"}, Expires: time.Now().Add(time.Hour)})
	if err != nil {
		s.t.Fatal(err)
	}
	return token
}

// caller is an agent that sends back what it gets through the relay.
func (s *site) caller(id *session.Identity, name, token string) home.Home {
	s.t.Helper()
	return s.callerIn(home.Home(s.t.TempDir()), id, name, s.call(token))
}

func (s *site) call(token string) home.Call {
	return home.Call{Addresses: []string{s.address}, Relay: s.id.Public(), Token: token, Controllers: []home.Called{{Key: identity(s.t).Public(), Name: "runs"}}}
}

func (s *site) callerIn(h home.Home, id *session.Identity, name string, call home.Call) home.Home {
	s.t.Helper()
	if err := h.AddCall(call); err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan struct{})
	c := callhome.Caller{Home: h, Identity: id, Hello: outbound.Hello{Name: name, Release: "1.0.0", User: "root"}, Log: slog.New(slog.DiscardHandler), Serve: func(ctx context.Context, rw io.ReadWriteCloser) {
		defer rw.Close() //nolint:errcheck // the run has gone
		_, _ = io.Copy(rw, rw)
	}}
	go func() { // ends with ctx
		defer close(done)
		c.Run(ctx)
	}()
	s.t.Cleanup(func() { cancel(); <-done })
	return h
}

func (s *site) joined(h home.Home) (j *home.Joined) {
	s.t.Helper()
	testwait.Until(s.t, "an answer of the relay", func() bool {
		j = h.Joined(s.id.Public())
		return j != nil
	})
	return j
}

func (s *site) ask(key ed25519.PublicKey) (net.Conn, error) {
	c, err := net.Dial("unix", s.socket)
	if err != nil {
		return nil, err
	}
	_, err = outbound.Ask(c, key)
	return c, err
}

// TestAgentEnrollsWithToken: an agent enrolls with a token, gets a unique name, and is reachable through the relay.
func TestAgentEnrollsWithToken(t *testing.T) {
	s := newSite(t)
	token := s.token(2)
	a, b := identity(t), identity(t)
	if j := s.joined(s.caller(a, "web", token)); j.Name != "web" || j.Refused != "" {
		t.Errorf("%+v", j)
	}
	if j := s.joined(s.caller(b, "web", token)); j.Name != "web-2" {
		t.Errorf("the second host took the name of the first: %+v", j)
	}
	if j := s.joined(s.caller(identity(t), "db", token)); !strings.Contains(j.Refused, "used up") {
		t.Errorf("a token for two let three in: %+v", j)
	}
	if j := s.joined(s.caller(identity(t), "db", "x")); j.Refused == "" {
		t.Errorf("a wrong token: %+v", j)
	}
	c, err := s.ask(b.Public())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close() //nolint:errcheck // only read
	if _, err := io.WriteString(c, "through"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 7)
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "through" {
		t.Errorf("%q, %v", got, err)
	}
	enrolled, err := s.Hosts.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if text, err := relay.Inventory(enrolled, s.socket); err != nil || strings.Count(string(text), "web-2") != 2 { // as a host and in its group
		t.Errorf("%s, %v", text, err)
	}
}

// TestWithoutUDP: an agent whose network allows only outgoing TLS over TCP is reachable too.
func TestWithoutUDP(t *testing.T) {
	s := newSiteAt(t, false)
	id := identity(t)
	if j := s.joined(s.caller(id, "web", s.token(1))); j.Name != "web" {
		t.Errorf("%+v", j)
	}
	if hosts, err := s.Hosts.List(t.Context()); err != nil || len(hosts) != 1 || hosts[0].Address != "127.0.0.1" {
		t.Errorf("expected one host with the address 127.0.0.1, got %+v, %v", hosts, err)
	}
	c, err := s.ask(id.Public())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close() //nolint:errcheck // only read
	if _, err := io.WriteString(c, "through"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 7)
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "through" {
		t.Errorf("%q, %v", got, err)
	}
}

// TestRemovedHostIsRefused: a removed host is disconnected, and cannot enroll again with its token.
func TestRemovedHostIsRefused(t *testing.T) {
	s := newSite(t)
	id := identity(t)
	h := s.caller(id, "web", s.token(10))
	s.joined(h)
	testwait.Until(t, "the host to connect", func() bool { return !s.Connected(id.Public()).IsZero() })
	key, err := s.Hosts.Remove(t.Context(), "web")
	if err != nil || !key.Equal(id.Public()) {
		t.Fatal(key, err)
	}
	s.Withdraw(key)
	testwait.Until(t, "the next call to be refused", func() bool { return s.joined(h).Refused != "" })
	s.Begun = time.Now().Add(-time.Hour) // nobody is waited for any more
	if _, err := s.ask(id.Public()); err == nil || !strings.Contains(err.Error(), "is not enrolled with this server") {
		t.Error(err)
	}
}

// TestRevokedServerIsNotCalled: a host that has revoked its controller no longer connects to the server.
func TestRevokedServerIsNotCalled(t *testing.T) {
	s := newSite(t)
	id := identity(t)
	h := s.caller(id, "web", s.token(1))
	s.joined(h)
	testwait.Until(t, "the connection to renew the lease of the server's key", func() bool {
		list, _ := h.Controllers()
		return len(list) == 1
	})
	if err := h.Revoke(func(home.Controller) bool { return true }); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the host to disconnect", func() bool { return s.Connected(id.Public()).IsZero() })
	if list, err := h.Controllers(); err != nil || len(list) != 0 {
		t.Errorf("the key is served again: %v, %v", list, err)
	}
}

// TestLyingRelay: a relay gains nothing by connecting a run to another agent, or an agent to an
// unknown controller, because both sides authenticate each other.
func TestLyingRelay(t *testing.T) {
	controller, agent, liar := identity(t), identity(t), identity(t)
	for _, tc := range []struct {
		name          string
		dials, serves *session.Identity
		want          error
	}{
		{"the relay is the agent", controller, liar, session.ErrPin},
		{"the relay is the controller", liar, agent, session.ErrNotServed},
		{"the relay does as it should", controller, agent, nil},
	} {
		near, far := net.Pipe()
		served := session.NewTunnel(far, tc.serves)
		l, err := served.Listen(func(k ed25519.PublicKey) error {
			if !k.Equal(controller.Public()) {
				return home.ErrNotServed
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		accepted := make(chan error, 1)
		ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
		go func() { // ends with ctx
			c, err := l.Accept(ctx)
			if err == nil {
				_, err = c.OpenStream(ctx) // the agent speaks first
			}
			accepted <- err
		}()
		dialled := session.NewTunnel(near, tc.dials)
		c, err := dialled.Dial(ctx, session.TunnelAddr, agent.Public())
		if err == nil && tc.want != nil { // a refusal comes behind the handshake
			<-c.Context().Done()
			err = session.Cause(c)
		}
		if !errors.Is(err, tc.want) {
			t.Errorf("%s: %v", tc.name, err)
		}
		if tc.want != nil {
			time.AfterFunc(time.Second, cancel) // a refused connection never ends Accept
		}
		if aerr := <-accepted; (aerr == nil) != (tc.want == nil) {
			t.Errorf("%s: the agent accepted: %v", tc.name, aerr)
		}
		cancel()
		_, _ = dialled.Close(), served.Close()
	}
}

// TestLyingRelayOnStreams is TestLyingRelay for links that are TLS inside the relay's stream. The
// relay also reads the traffic.
func TestLyingRelayOnStreams(t *testing.T) {
	const secret = "the result of a task"
	controller, agent, liar := identity(t), identity(t), identity(t)
	allow := func(k ed25519.PublicKey) error {
		if !k.Equal(controller.Public()) {
			return home.ErrNotServed
		}
		return nil
	}
	for _, tc := range []struct {
		name          string
		dials, serves *session.Identity
		want          error
	}{
		{"the relay is the agent", controller, liar, session.ErrPin},
		{"the relay is the controller", liar, agent, session.ErrNotServed},
		{"the relay does as it should", controller, agent, nil},
	} {
		near, fromRun := net.Pipe()
		far, fromAgent := net.Pipe()
		var seen strings.Builder
		var all sync.WaitGroup
		all.Go(func() { _, _ = io.Copy(fromAgent, fromRun); _ = fromAgent.Close() })
		all.Go(func() { _, _ = io.Copy(io.MultiWriter(&seen, fromRun), fromAgent); _ = fromRun.Close() })
		all.Go(func() {
			c, err := tc.serves.AcceptStream(t.Context(), far, allow)
			if (err == nil) != (tc.want == nil) {
				t.Errorf("%s: the agent accepted: %v", tc.name, err)
			}
			if err == nil {
				s, _ := c.OpenStream(t.Context())
				_, _ = io.WriteString(s, secret)
				_ = s.Close()
			}
		})
		c, err := tc.dials.DialStream(t.Context(), near, agent.Public())
		if err == nil {
			var s session.Stream
			if s, err = c.AcceptStream(t.Context()); err == nil {
				if got, err := io.ReadAll(s); string(got) != secret {
					t.Errorf("%s: %q, %v", tc.name, got, err)
				}
			}
			_ = c.Close(session.CodeDone, "")
		}
		if !errors.Is(err, tc.want) {
			t.Errorf("%s: %v", tc.name, err)
		}
		all.Wait()
		if seen.Len() == 0 || strings.Contains(seen.String(), secret) {
			t.Errorf("%s: the relay saw %q", tc.name, seen.String())
		}
	}
}

// TestLinksExceedSocketLimit: one run has more links through a local socket than it could have sockets.
func TestLinksExceedSocketLimit(t *testing.T) {
	const agents, each = 20, 250
	s := newSite(t)
	token := s.token(agents)
	client := outbound.Client{Socket: s.socket}
	defer client.Close() //nolint:errcheck // it cannot fail
	var links []session.Stream
	for range agents {
		id := identity(t)
		s.caller(id, "web", token)
		for range each {
			link, err := client.Open(t.Context())
			if err == nil {
				_, err = outbound.Ask(link, id.Public())
			}
			if err == nil {
				_, err = fmt.Fprintln(link, len(links))
			}
			if err != nil {
				t.Fatal(err)
			}
			links = append(links, link)
		}
	}
	for want, link := range links {
		var got int
		if _, err := fmt.Fscanln(link, &got); err != nil || got != want {
			t.Fatalf("link %d: %d, %v", want, got, err)
		}
	}
}

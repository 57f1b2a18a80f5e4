package relay

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode"

	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
	"volant/wire/session"
)

// Who sends the bytes of FuzzRelay.
const (
	fromAgent = iota
	fromPeer
	fromRun
	senders
)

var fuzzKey = ed25519.PublicKey("0123456789abcdef0123456789abcdef")

// FuzzRelay sends any bytes as a calling agent, another server or a local run. Only an agent
// with the token is enrolled, under a harmless name; a link carries exactly the bytes that
// follow its request; and the relay returns when the sender has gone.
func FuzzRelay(f *testing.F) {
	const token, manyLinks = "TOKEN", "volant: many links on one socket"
	for _, name := range []string{"web1.example.org", "localhost", "127.0.0.1", "{{ x }}:*,!a", strings.Repeat("n", 300)} {
		f.Add(uint8(fromAgent), []byte(`{"name":"`+name+`","release":"1.0.0","user":"root","system":"Debian {% x %}\u001b é","token":"TOKEN","streams":true}`+"\nbeat"))
	}
	f.Add(uint8(fromAgent), []byte(`{"name":"web1","token":"other"}`+"\n"))
	f.Add(uint8(fromPeer), []byte(`{"agent":"`+encoded(fuzzKey)+`"}`+"\nlink"))
	f.Add(uint8(fromPeer), []byte(`{"version":7}`+"\n"))
	f.Add(uint8(fromPeer), bytes.Repeat([]byte(" "), outbound.MaxLine+1))
	f.Add(uint8(fromRun), []byte(string(fuzzKey)+"link"))
	f.Add(uint8(fromRun), []byte(manyLinks+"\x01\x00\x00\x00\x01\x00\x00\x00\x00\x02\x00\x00\x00\x01\x00\x00\x00\x24"+string(fuzzKey)+"link"))
	db, err := store.Open(f.Context(), filepath.Join(f.TempDir(), "volant.db"))
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = db.Close() })
	log := slog.New(slog.DiscardHandler)
	hosts := NewHosts(db, log)
	storetest.Exec(f, db, "INSERT INTO enrolments (digest, hosts, host_groups, who, made, expires) VALUES ($1, $2, '[]', 'ana', 1, $3)",
		digest(token), int64(1)<<40, time.Now().Add(LongestTime).UnixMilli())
	f.Fuzz(func(t *testing.T, sender uint8, in []byte) {
		in = in[:min(len(in), 2*outbound.MaxLine)] // fits into a pipe
		r := New(Options{Hosts: hosts, Log: log, Begun: time.Now().Add(-2 * reconnectGrace)})
		line, rest, whole := bytes.Cut(in, []byte("\n"))
		whole = whole && len(line) <= outbound.MaxLine
		switch sender % senders {
		case fromAgent:
			var hello outbound.Hello
			valid := whole && json.Unmarshal(line, &hello) == nil
			checkHello(t, r, in, valid && hello.Token == token)
		case fromPeer:
			var req peerRequest
			if !whole || json.Unmarshal(line, &req) != nil || !bytes.Equal(req.Agent, fuzzKey) {
				rest = nil
			}
			got := forwarded(r, func() {
				conn, _ := streamOf(t, in)
				s, _ := conn.AcceptStream(t.Context())
				r.answerPeer(s)
			})
			if !bytes.Equal(got, rest) {
				t.Errorf("the agent got %q from a peer, want %q", got, rest)
			}
		case fromRun:
			got := forwarded(r, func() { outbound.ServeLocal(t.Context(), scripted{in: bytes.NewReader(in)}, r.forwarder("")) })
			want, asked := bytes.CutPrefix(in, fuzzKey)
			if !asked {
				want = nil
			}
			if multiplexed := bytes.HasPrefix(in, []byte(manyLinks)); !multiplexed && !bytes.Equal(got, want) || len(got) > len(in) {
				t.Errorf("the agent got %q, want what follows its key in %q", got, in)
			}
		}
	})
}

// scripted is a connection that gives its input and discards what is written.
type scripted struct {
	net.Conn
	in io.Reader
}

func (s scripted) Read(p []byte) (int, error) { return s.in.Read(p) }
func (scripted) Write(p []byte) (int, error)  { return len(p), nil }
func (scripted) Close() error                 { return nil }

// keyed is a connection whose peer has proved fuzzKey.
type keyed struct{ session.Conn }

func (keyed) Peer() ed25519.PublicKey { return fuzzKey }

// streamOf returns a connection on which the other side has opened a stream, written in and
// closed it, and that side's end of the stream.
func streamOf(t *testing.T, in []byte) (session.Conn, session.Stream) {
	t.Helper()
	near, far := session.Pipe()
	t.Cleanup(func() { _ = far.Close(session.CodeDone, "") })
	s, err := far.OpenStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Write(in)
	if err = errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	return keyed{near}, s
}

// silentAgent is an agent that keeps what it is sent and never answers.
type silentAgent struct {
	session.Conn
	mu  sync.Mutex
	got []byte
}

func (a *silentAgent) OpenStream(context.Context) (session.Stream, error) {
	return &sink{agent: a, closed: make(chan struct{})}, nil
}

type sink struct {
	session.Stream
	agent  *silentAgent
	closed chan struct{}
}

func (s *sink) Write(p []byte) (int, error) {
	s.agent.mu.Lock()
	defer s.agent.mu.Unlock()
	s.agent.got = append(s.agent.got, p...)
	return len(p), nil
}

func (s *sink) Read([]byte) (int, error) {
	<-s.closed
	return 0, io.EOF
}

func (s *sink) Close() error {
	close(s.closed)
	return nil
}

func (*sink) Reset() {}

// forwarded connects an agent with fuzzKey and returns what reaches it during serve.
func forwarded(r *Relay, serve func()) []byte {
	a := &silentAgent{}
	r.agents[string(fuzzKey)] = &agent{conn: a, name: "web1"}
	serve()
	return a.got
}

var inventoryName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,199}$`)

func checkHello(t *testing.T, r *Relay, in []byte, hasToken bool) {
	t.Helper()
	conn, answer := streamOf(t, in)
	w, _, err := r.greet(t.Context(), conn, conn.RemoteAddr())
	if admitted := err == nil && w.Refused == ""; admitted != hasToken {
		t.Fatalf("admitted: %v (%+v, %v), want %v", admitted, w, err, hasToken)
	}
	if err != nil {
		return
	}
	var heard outbound.Welcome
	if err := outbound.Read(answer, &heard); err != nil || heard != w {
		t.Errorf("the agent read %+v, %v; want %+v", heard, err, w)
	}
	if !hasToken {
		return
	}
	list, err := r.Hosts.List(t.Context())
	if err != nil || len(list) != 1 {
		t.Fatalf("%d hosts, %v; want 1", len(list), err)
	}
	// An inventory gives these names a meaning of their own.
	reserved := []string{"all", "ungrouped", "localhost", "127.0.0.1"}
	if h := list[0]; h.Name != w.Name || !inventoryName.MatchString(h.Name) || slices.Contains(reserved, h.Name) || !inventoryName.MatchString(h.User) ||
		strings.ContainsFunc(h.System+h.Release, unicode.IsControl) || max(len(h.System), len(h.Release)) > 2*maxText {
		t.Errorf("enrolled %+v, want a plain name and short, printable texts", h)
	}
	storetest.Exec(t, r.Hosts.DB, "DELETE FROM callers")
}

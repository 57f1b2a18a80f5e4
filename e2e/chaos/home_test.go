package chaos

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/model"
	callers "volant/controller/server/relay"
	"volant/controller/server/storage/store"
	"volant/hostagent/daemon"
	"volant/hostagent/home"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
	"volant/wire/session"
)

// server is the relay for runs with an outbound agent. Network faults are injected between the
// agent and the server.
type server struct {
	dir     string
	db      *store.DB
	id      *session.Identity
	address *net.UDPAddr
	stop    func()

	mu      sync.Mutex
	bridges []net.Conn
}

func newServer(dir string) (*server, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	reserved, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	s := &server{dir: dir, address: loopback(reserved.Port)}
	if s.id, err = session.NewIdentity(key); err != nil {
		return nil, err
	}
	if s.db, err = store.Open(context.Background(), filepath.Join(dir, "server.db")); err != nil {
		return nil, err
	}
	return s, s.start()
}

func (s *server) socket() string { return filepath.Join(s.dir, fleet.RelaySocket) }

func (s *server) hosts() *callers.Hosts { return callers.NewHosts(s.db, slog.New(slog.DiscardHandler)) }

func (s *server) start() error {
	udp, err := net.ListenUDP("udp4", s.address)
	if err != nil {
		return err
	}
	s.address = udp.LocalAddr().(*net.UDPAddr)
	tcp, err := net.Listen("tcp4", "127.0.0.1:0") // unused: faults are injected only into UDP
	if err != nil {
		return err
	}
	local, err := callers.ListenRuns(s.socket())
	if err != nil {
		return err
	}
	r := callers.New(callers.Options{Identity: s.id, Hosts: s.hosts(), Web: http.NotFoundHandler(), Log: slog.New(slog.DiscardHandler)})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // ends with ctx
		defer close(done)
		_ = r.Serve(ctx, udp, tcp, local)
	}()
	s.stop = func() { cancel(); <-done }
	return nil
}

// again restarts the server, as an upgrade does.
func (s *server) again(r *chaosRun) {
	s.stop()
	r.pause(10, 2000)
	var err error
	if !testwait.Poll(testwait.Timeout, func() bool { // the port may be in use for a moment
		err = s.start()
		return err == nil
	}) {
		r.violate("the server does not start again: %v", err)
	}
}

func (s *server) close() {
	s.stop()
	_ = s.db.Close()
}

// call returns the agent's settings for connecting. way is the address of the proxy that injects
// network faults.
func (s *server) call(way string) (json.RawMessage, error) {
	token, err := s.hosts().Enroll(context.Background(), &model.Enrollment{Hosts: 1, Expires: time.Now().Add(time.Hour)})
	if err != nil {
		return nil, err
	}
	return json.Marshal(home.Call{Addresses: []string{way}, Relay: s.id.Public(), Token: token})
}

// bridge reaches the agent of a home through its local socket, as SSH does where UDP is blocked.
// The bridge lasts until one side closes it, or until endBridges.
func (s *server) bridge(agentHome string) io.ReadWriteCloser {
	near, far := net.Pipe()
	go func() { // ends with the bridge
		_ = daemon.Bridge(home.Home(agentHome), far, far, func() error { return nil }) // the controller sees the end
		_ = far.Close()
	}()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.bridges = append(s.bridges, far)
	return near
}

// endBridges makes the controller connect again, through the server.
func (s *server) endBridges() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, bridge := range s.bridges {
		_ = bridge.Close()
	}
	s.bridges = nil
}

// link lets a controller with a state directory of its own reach the server.
func (s *server) link(state string) error {
	if err := os.MkdirAll(state, 0o700); err != nil {
		return err
	}
	return os.Symlink(s.socket(), filepath.Join(state, fleet.RelaySocket))
}

package rootwatch

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"sync"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/watch"
	"volant/internal/platform"
	"volant/internal/unixsock"
	"volant/internal/wait"
	"volant/wire"
)

const (
	maxAgents = 8 // connections of the agent's user; agents overlap during an upgrade
	// unusedCheckInterval is how often a service without an agent or without a set checks whether to exit.
	unusedCheckInterval = 2 * time.Second
	firstSet            = time.Minute         // for the set that follows the installation
	homeMount           = time.Hour           // for the agent's home to appear after a boot
	maxAlone            = 30 * 24 * time.Hour // root cannot look into every network file system
)

// server is the running service.
type server struct {
	service
	watcher *watch.Watcher
	end     context.CancelFunc
	started time.Time
	changed chan struct{} // agents or the sets have changed

	mu     sync.Mutex // guards what follows
	agents int
	left   time.Time // when an agent last disconnected
}

// Serve is the service of user uid. It returns nil when it has no set or the agent has been uninstalled.
func Serve(ctx context.Context, uid int) error {
	s := &server{service: serviceOf(uid), started: time.Now(), changed: make(chan struct{}, 1)}
	l, err := unixsock.Listen(s.socket())
	if err != nil {
		return err
	}
	defer l.Close() //nolint:errcheck // nothing was written
	// serve checks the peer.
	if err := os.Chmod(s.socket(), 0o666); err != nil {
		return err
	}
	if s.watcher, err = watch.Open(s.sets()); err != nil {
		return err
	}
	ctx, s.end = context.WithCancel(ctx)
	defer s.end()
	go func() { // ends with l
		for {
			c, err := l.AcceptUnix()
			if err != nil {
				s.end()
				return
			}
			s.serve(ctx, c)
		}
	}()
	s.watcher.Subscribe(func(string) { wait.Signal(s.changed) }) // sets expire
	go s.endWhenUnused(ctx)                                      // ends with ctx
	home.Notify("READY=1")
	s.watcher.Run(ctx)
	if watch.Stored(s.sets()) {
		return errors.New("the service has stopped accepting connections") // systemd restarts it
	}
	return nil
}

// serve handles a connection in a goroutine that ends with it.
func (s *server) serve(ctx context.Context, c *net.UnixConn) {
	peer := -1
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // peer stays -1 on an error
			if uid, err := platform.PeerUID(int(fd)); err == nil {
				peer = uid
			}
		})
	}
	switch {
	case peer == 0:
		go s.register(ctx, c)
	case peer == s.uid && s.count(1):
		go s.publish(c)
	default:
		_ = c.Close()
	}
}

func (s *server) register(ctx context.Context, c net.Conn) {
	defer c.Close() //nolint:errcheck // the peer reports a missing reply
	var r request
	err := json.NewDecoder(io.LimitReader(c, maxRequest)).Decode(&r)
	if err == nil {
		_, err = s.watcher.Register(ctx, r.Set)
	}
	_ = json.NewEncoder(c).Encode(replyOf(err)) // as above
	if r.Set.Remove && len(s.watcher.Keys()) == 0 {
		s.end()
	}
}

// publish sends the hints of all sets, at once and after each change, until the agent closes the connection.
func (s *server) publish(c net.Conn) {
	defer s.count(-1)
	defer c.Close() //nolint:errcheck // the agent reconnects
	changed, closed := make(chan struct{}, 1), make(chan struct{})
	defer s.watcher.Subscribe(func(string) { wait.Signal(changed) })()
	go func() { // ends with c
		_, _ = c.Read(make([]byte, 1)) // input ends the connection too
		close(closed)
	}()
	for {
		hints := map[string]wire.Hint{}
		for _, key := range s.watcher.Keys() {
			hints[key] = s.watcher.Status(key)
		}
		if json.NewEncoder(c).Encode(hints) != nil {
			return
		}
		select {
		case <-changed:
		case <-closed:
			return
		}
	}
}

// count adds to the number of connected agents, unless there would be too many.
func (s *server) count(n int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.agents+n > maxAgents {
		return false
	}
	s.agents += n
	if n < 0 {
		s.left = time.Now()
	}
	wait.Signal(s.changed)
	return true
}

// endWhenUnused ends a service that got no set, or whose agent has been uninstalled. Uninstalling cannot
// always become root. Nothing is polled while the service has a set and an agent.
func (s *server) endWhenUnused(ctx context.Context) {
	for {
		s.mu.Lock()
		alone, left := s.agents == 0, s.left
		s.mu.Unlock()
		keys := s.watcher.Keys()
		if len(keys) == 0 && time.Since(s.started) > firstSet || alone && s.uninstalled(left) {
			for _, key := range keys {
				_, _ = s.watcher.Register(ctx, wire.WatchSet{Key: key, Remove: true}) // Serve reports what stays
			}
			s.end()
		}
		var again <-chan time.Time
		if alone || len(keys) == 0 {
			again = time.After(unusedCheckInterval)
		}
		select {
		case <-again:
		case <-s.changed:
		case <-ctx.Done():
			return
		}
	}
}

// uninstalled reports whether the agent is gone for good. left is zero if none has connected yet.
func (s *server) uninstalled(left time.Time) bool {
	if left.IsZero() {
		if left = s.started; time.Since(left) < homeMount {
			return false
		}
	}
	dir, err := os.ReadFile(s.homeFile())
	if err == nil {
		_, err = os.Stat(string(dir))
	}
	return errors.Is(err, fs.ErrNotExist) || time.Since(left) > maxAlone
}

// Package sim runs many agents in one process over real UDP, for tests and for
// measuring the controller: each has its own key and socket, all share a
// trivial runner. They accept watched sets; Agent.SetDrifted and Agent.SetFlooding cause hints.
package sim

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"volant/hostagent/callhome"
	"volant/hostagent/daemon"
	"volant/hostagent/home"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/session"
)

// callEvery spaces the first calls, as installing hosts does.
const callEvery = 10 * time.Millisecond

// Options say what to run.
type Options struct {
	Agents int
	Dir    string         // for caches, staging and journals
	Runner subtask.Runner // nil: Ping
	// RunnerOf, if set, replaces Runner with one for each agent.
	RunnerOf func(agent int) subtask.Runner
	Allow    func(ed25519.PublicKey) error // nil: everybody
	Ports    int                           // first port; 0: any free ones
	Memory   bool                          // no journal on disk
	Call     *home.Call                    // a server that all of them call besides; nil: none
	Log      *slog.Logger
}

// Sim is the running agents.
type Sim struct {
	Agents []*Agent
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Agent is one of them.
type Agent struct {
	Key   ed25519.PublicKey
	Addr  *net.UDPAddr
	Agent *daemon.Agent
	ep    *session.Endpoint
	host  *host
}

// Start starts the agents on loopback. Close ends them.
func Start(opt Options) (*Sim, error) {
	if opt.Runner == nil {
		opt.Runner = Ping{}
	}
	if opt.Allow == nil {
		opt.Allow = func(ed25519.PublicKey) error { return nil }
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sim{cancel: cancel}
	for i := range opt.Agents {
		if err := s.start(ctx, i, opt); err != nil {
			return nil, errors.Join(fmt.Errorf("starting agent %d: %w", i, err), s.Close())
		}
	}
	return s, nil
}

func (s *Sim) start(ctx context.Context, i int, opt Options) error {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	dir := filepath.Join(opt.Dir, fmt.Sprintf("agent%d", i))
	h := &host{Runner: opt.Runner, sets: map[string]wire.Hint{}}
	if opt.RunnerOf != nil {
		h.Runner = opt.RunnerOf(i)
	}
	cfg := daemon.Config{
		Runner: h, Version: wire.Release(), CacheDir: filepath.Join(dir, "cache"), StagingDir: filepath.Join(dir, "staging"),
		Log: opt.Log, Watcher: h, HintInterval: time.Millisecond, // lets a test flood
	}
	if !opt.Memory {
		cfg.JournalDir, cfg.UndoDir = filepath.Join(dir, "journal"), filepath.Join(dir, "undo")
	}
	a, err := daemon.New(cfg)
	if err != nil {
		return err
	}
	h.changed = a.WatchChanged
	addr := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}
	if opt.Ports != 0 {
		addr.Port = opt.Ports + i
	}
	udp, err := net.ListenUDP("udp4", addr)
	if err != nil {
		return errors.Join(err, a.Close())
	}
	ep := session.NewEndpoint(udp, id)
	ep.KeepPacketsSmall()
	l, err := ep.Listen(opt.Allow)
	if err != nil {
		return errors.Join(err, ep.Close(), a.Close())
	}
	s.Agents = append(s.Agents, &Agent{Key: id.Public(), Addr: ep.Addr(), Agent: a, ep: ep, host: h})
	s.wg.Go(func() { // ends with ctx
		for {
			conn, err := l.Accept(ctx)
			if err != nil {
				return
			}
			s.wg.Go(func() { _ = a.ServeConn(ctx, conn) }) // ends with the connection
		}
	})
	if opt.Call == nil {
		return nil
	}
	c := callhome.Caller{
		Home: home.Home(dir), Identity: id, Hello: callhome.Hello(cfg.Version), Log: slog.New(slog.DiscardHandler), Steady: true,
		Serve: func(ctx context.Context, rw io.ReadWriteCloser) { a.ServeRelayed(ctx, rw, id, opt.Allow) },
	}
	c.Hello.Name = fmt.Sprintf("c%d", ep.Addr().Port)
	if err := c.Home.AddCall(*opt.Call); err != nil {
		return err
	}
	s.wg.Go(func() { c.Run(ctx) }) // ends with ctx
	time.Sleep(callEvery)
	return nil
}

// Close ends every agent and removes nothing but their staging areas.
func (s *Sim) Close() error {
	s.cancel()
	var errs []error
	for _, a := range s.Agents {
		errs = append(errs, a.ep.Close())
	}
	s.wg.Wait()
	for _, a := range s.Agents {
		errs = append(errs, a.Agent.Close())
	}
	return errors.Join(errs...)
}

// Ping is a Runner that answers every module as ping does.
type Ping struct{}

// Run implements subtask.Runner.
func (Ping) Run(_ context.Context, _ *subtask.Env, _ *wire.Task) (*wire.Outcome, error) {
	return &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("ping", "pong", "changed", false)}, Path: "native", ReadOnly: true}, nil
}

// Close implements subtask.Runner.
func (Ping) Close() error { return nil }

// RaiseLimit allows the process as many descriptors as it may have, and says how
// many these are: every agent needs a socket and a lock.
func RaiseLimit() (int, error) { return raiseLimit(os.Getpid()) }

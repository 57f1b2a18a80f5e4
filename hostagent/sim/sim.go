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
	// Outbound, if set, makes agents that accept no connections. It returns the name of each and
	// its server, in place of Call. They call that server only after Agent.SetCalling.
	Outbound func(agent int) (name string, server home.Call)
	Dials    int // how many agents may await their server's first answer at a time; 0: all
	Log      *slog.Logger
}

// Sim is the running agents.
type Sim struct {
	Agents []*Agent
	dials  chan struct{} // nil without a limit
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Agent is one of them.
type Agent struct {
	Key   ed25519.PublicKey
	Addr  *net.UDPAddr // nil for an outbound agent
	Agent *daemon.Agent
	ep    *session.Endpoint // nil for an outbound agent
	host  *host

	call   func() context.CancelFunc // starts calling the server
	hangUp context.CancelFunc        // nil while it does not call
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
	if opt.Dials > 0 {
		s.dials = make(chan struct{}, opt.Dials)
	}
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
	agent := &Agent{Key: id.Public(), Agent: a, host: h}
	s.Agents = append(s.Agents, agent)
	c := &callhome.Caller{
		Home: home.Home(dir), Identity: id, Hello: callhome.Hello(cfg.Version), Log: slog.New(slog.DiscardHandler), Steady: true, Dials: s.dials,
		Serve: func(ctx context.Context, rw io.ReadWriteCloser) { a.ServeRelayed(ctx, rw, id, opt.Allow) },
	}
	agent.call = func() context.CancelFunc {
		ctx, cancel := context.WithCancel(ctx)
		s.wg.Go(func() { c.Run(ctx) }) // ends with ctx
		return cancel
	}
	if opt.Outbound != nil {
		name, server := opt.Outbound(i)
		c.Hello.Name = name
		return c.Home.AddCall(server)
	}

	port := 0
	if opt.Ports != 0 {
		port = opt.Ports + i
	}
	if err := s.listen(ctx, agent, id, port, opt.Allow); err != nil {
		return err
	}
	if opt.Call == nil {
		return nil
	}
	c.Hello.Name = fmt.Sprintf("c%d", agent.Addr.Port)
	if err := c.Home.AddCall(*opt.Call); err != nil {
		return err
	}
	agent.SetCalling(true)
	time.Sleep(callEvery)
	return nil
}

// listen lets an agent accept connections on loopback until ctx ends.
func (s *Sim) listen(ctx context.Context, a *Agent, id *session.Identity, port int, allow func(ed25519.PublicKey) error) error {
	udp, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return err
	}
	a.ep = session.NewEndpoint(udp, id)
	a.ep.KeepPacketsSmall()
	a.Addr = a.ep.Addr()
	l, err := a.ep.Listen(allow)
	if err != nil {
		return err
	}
	s.wg.Go(func() { // ends with ctx
		for {
			conn, err := l.Accept(ctx)
			if err != nil {
				return
			}
			s.wg.Go(func() { _ = a.Agent.ServeConn(ctx, conn) }) // ends with the connection
		}
	})
	return nil
}

// SetCalling starts or stops the agent's calls to its server. It must not be called concurrently
// with itself or with Sim.Close.
func (a *Agent) SetCalling(on bool) {
	switch {
	case on && a.hangUp == nil:
		a.hangUp = a.call()
	case !on && a.hangUp != nil:
		a.hangUp()
		a.hangUp = nil
	}
}

// Close ends every agent and removes nothing but their staging areas.
func (s *Sim) Close() error {
	s.cancel()
	var errs []error
	for _, a := range s.Agents {
		if a.ep != nil {
			errs = append(errs, a.ep.Close())
		}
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

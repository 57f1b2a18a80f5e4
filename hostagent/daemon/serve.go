package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"time"

	"volant/hostagent/callhome"
	"volant/hostagent/dedup"
	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/hostagent/limits"
	"volant/hostagent/proc"
	"volant/hostagent/rootwatch"
	"volant/hostagent/unitfile"
	"volant/stage"
	"volant/wire"
	"volant/wire/session"
)

const (
	firstPort = 20000
	portTries = 200
)

// ServeOptions say how an agent listens.
type ServeOptions struct {
	Port   int    // 0: the last one used, else a free one above 20000
	Listen string // address to bind; empty: all; "none": no socket
	// Unit is the kind of systemd unit it runs in, "system" or "user". Port and Listen are then those of the
	// last enrollment.
	Unit string
	// Handover asks the agent to make way for a successor, which Succeed starts.
	Handover <-chan os.Signal
	Succeed  func() error
	// Ready is called once the agent listens.
	Ready func(home.Serving)
}

// Serve runs the agent of a home until ctx ends. Its port and lock are then free at once.
// Running sub-tasks finish without a link, and their results go to the journal. The
// directories and the login of cfg are filled in.
func Serve(ctx context.Context, h home.Home, cfg Config, opt ServeOptions) error {
	if err := h.Open(); err != nil {
		return err
	}
	if opt.Unit != "" {
		if err := h.CheckHost(); err != nil {
			return err
		}
		w := h.ListenSettings()
		opt.Port, opt.Listen = w.Port, w.Listen
	}
	lock, err := h.LockServing(ctx)
	if err != nil {
		return err
	}
	defer lock.Close() //nolint:errcheck // it is only locked
	key, err := h.LoadKey(home.MachineHash())
	if err != nil {
		return err
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	cfg.CacheDir, cfg.StagingDir, cfg.JournalDir = h.Path("cache"), h.Path("staging"), h.Path("journal")
	cfg.UndoDir, cfg.SharedDir, cfg.Login = h.Undo(), string(h), h.LoginSource()
	if _, err := dedup.Sweep(cfg.JournalDir, nil); err != nil {
		return err
	}
	watcher := &homeWatcher{dir: h.Path("watch"), root: rootwatch.NewClient()}
	if !cfg.Transient {
		cfg.Watcher = watcher
	}
	a, err := New(cfg)
	if err != nil {
		return err
	}
	defer a.Close() //nolint:errcheck // nothing was written
	watcher.changed = a.WatchChanged
	defer watcher.close()
	if err := watcher.resume(); err != nil {
		a.log.Warn("Cannot watch the stored resources", "err", err)
	}
	if err := a.busy.open(h.Path(idle.BusyFile)); err != nil {
		return err
	}
	defer a.busy.close()
	s := home.Serving{
		PID: os.Getpid(), Start: stage.ProcessStart(os.Getpid()), Version: cfg.Version, Protocol: wire.Version,
		Agent: id.Public(), Listen: opt.Listen, Since: time.Now().UTC().Truncate(time.Second), Unit: opt.Unit, Boot: a.bootID,
	}
	s.Exe, _ = proc.Executable()
	s.Scope, s.Limits, s.LingeringOff = home.CurrentScope(), limits.Current(), unitfile.LingeringOff()
	if opt.Unit != "" {
		if err := h.SystemFiles().ExemptFromNeedrestart(); err != nil {
			a.log.Warn("needrestart may restart the agent", "err", err)
		}
	}
	g := home.NewGate(h, a.log)
	g.Scope, g.Unit = s.Scope, s.Unit
	a.allow, a.shutOut, a.fences.path = g.Serves, h.ShutOut, h.Path("fences.json")
	a.allowOverSSH = g.AllowOverSSH
	id.AcceptVouchers(g.Redeem)
	a.redial = func(ctx context.Context) error { return redial(ctx, h) }
	in, err := openSockets(h, a, id, g, opt)
	if err != nil {
		return err
	}
	s.Port = in.port()
	if err := h.SaveServing(s); err != nil {
		return errors.Join(err, in.close())
	}
	a.log.Info("Agent started", "port", s.Port, "version", s.Version, "pid", s.PID)
	if opt.Ready != nil {
		opt.Ready(s)
	}
	go a.exec.Prune() // ends by itself
	ctx, end := context.WithCancel(ctx)
	defer end()
	handover := make(chan struct{})
	go func() { // ends with ctx
		select {
		case <-opt.Handover:
			close(handover)
			end()
		case <-ctx.Done():
		}
	}()
	go a.workers.ExpireUndo(ctx) // ends with ctx
	if s.Scope != nil {
		go a.guardScope(ctx, s.Scope) // ends with ctx
	}
	var conns sync.WaitGroup
	caller := callhome.Caller{
		Home: h, Identity: id, Log: a.log, Hello: callhome.Hello(cfg.Version),
		Serve: func(ctx context.Context, rw io.ReadWriteCloser) { a.ServeRelayed(ctx, rw, id, g.Allow) },
	}
	conns.Go(func() { caller.Run(ctx) }) // ends with ctx
	in.accept(ctx, a, id, g, &conns)
	watcher.close()
	_ = lock.Close() // a successor may start now
	a.log.Info("Agent stopping", "running", a.Running())
	select {
	case <-handover:
		if opt.Succeed != nil {
			if err := opt.Succeed(); err != nil {
				a.log.Error("Cannot start the replacement agent", "err", err)
			}
		}
	default:
	}
	finishRunning(h, a, &conns)
	return nil
}

// acceptAll serves connections until ctx ends.
func (a *Agent) acceptAll(ctx context.Context, l *session.Listener, conns *sync.WaitGroup) {
	for {
		conn, err := l.Accept(ctx)
		if err != nil {
			if ctx.Err() == nil {
				a.log.Error("Listener stopped", "err", err)
			}
			return
		}
		conns.Go(func() { // ends with the connection and its sub-tasks
			if err := a.ServeConn(ctx, conn); err != nil {
				a.log.Info("Connection rejected", "remote", conn.RemoteAddr(), "err", err)
			}
		})
	}
}

// bind opens the UDP socket. Without a port in opt it is the last one used, or else a free
// one above 20000, which is then used from now on.
func bind(h home.Home, opt ServeOptions) (*net.UDPConn, error) {
	c, err := Bind(h, opt)
	if err != nil {
		return nil, err
	}
	if port := c.LocalAddr().(*net.UDPAddr).Port; port != h.SavedPort() {
		if err := h.SavePort(port); err != nil {
			_ = c.Close()
			return nil, err
		}
	}
	return c, nil
}

// Bind opens the UDP socket that the agent of a home would use, and records nothing.
func Bind(h home.Home, opt ServeOptions) (*net.UDPConn, error) {
	ip := net.ParseIP(opt.Listen)
	if opt.Listen != "" && ip == nil {
		return nil, fmt.Errorf("agent_listen is not an address: %q", opt.Listen)
	}
	open := func(port int) (*net.UDPConn, error) {
		return listenUDP(&net.UDPAddr{IP: ip, Port: port})
	}
	if opt.Port != 0 {
		c, err := open(opt.Port)
		if err != nil {
			return nil, fmt.Errorf("binding agent_port: %w", err)
		}
		return c, nil
	}
	if port := h.SavedPort(); port != 0 {
		if c, err := open(port); err == nil {
			return c, nil
		}
	}
	var last error
	for range portTries {
		c, err := open(firstPort + rand.IntN(65536-firstPort))
		if err == nil {
			return c, nil
		}
		last = err
	}
	return nil, fmt.Errorf("finding a free UDP port: %w", last)
}

// uninstallPoll is how often an agent that finishes its sub-tasks checks whether it is
// being uninstalled.
const uninstallPoll = 100 * time.Millisecond

// finishRunning waits until the running sub-tasks have ended. While the agent is being
// uninstalled it ends them: nobody will ask for their results.
func finishRunning(h home.Home, a *Agent, conns *sync.WaitGroup) {
	done := make(chan struct{})
	go func() { // ends with the connections and their sub-tasks
		conns.Wait()
		close(done)
	}()
	tick := time.NewTicker(uninstallPoll)
	defer tick.Stop()
	for {
		if h.Uninstalled() {
			_ = a.Close()
			<-done
			return
		}
		select {
		case <-done:
			return
		case <-tick.C:
		}
	}
}

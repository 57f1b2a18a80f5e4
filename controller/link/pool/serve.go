package pool

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"volant/bootstrap"
	"volant/internal/filelock"
	"volant/internal/unixsock"
	"volant/wire/session"
)

const (
	sweepEvery  = 2 * time.Second
	dialTimeout = time.Minute
)

// Config is what the pool's process is started with.
type Config struct {
	StateDir string
	Key      ed25519.PrivateKey // the controller's
}

// Serve is the pool's process. It calls ready when runs can connect, and returns when it has no
// connections left, its socket is removed, or ctx ends. Where another process serves, it returns
// at once. getenv reads the variables that options of ssh name.
func Serve(ctx context.Context, cfg Config, getenv func(string) (string, bool), ready func()) error {
	id, err := session.NewIdentity(cfg.Key)
	if err != nil {
		return err
	}
	path := socket(cfg)
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("locking the connection pool: %w", err)
	}
	defer lock.Close() //nolint:errcheck // it is only locked
	if err := filelock.Hold(lock); errors.Is(err, unix.EWOULDBLOCK) {
		return nil
	} else if err != nil {
		return fmt.Errorf("locking the connection pool: %w", err)
	}
	udp, err := net.ListenUDP("udp", nil)
	if err != nil {
		return fmt.Errorf("opening a UDP socket: %w", err)
	}
	d := dialer{id, session.NewEndpoint(udp, id), getenv}
	d.udp.KeepPacketsSmall()
	defer d.udp.Close() //nolint:errcheck // the agents were told
	l, err := unixsock.Listen(path)
	if err != nil {
		return err
	}
	own, err := os.Stat(path)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	wanted := func() bool {
		now, err := os.Stat(path)
		return err == nil && os.SameFile(own, now)
	}
	ready()
	(&pool{dial: d.dial, entries: map[ID]*entry{}}).serve(ctx, l, wanted)
	if wanted() {
		return os.Remove(path)
	}
	return nil
}

// serve serves runs for as long as wanted returns true and the pool has connections or runs. It closes l.
func (p *pool) serve(ctx context.Context, l *net.UnixListener, wanted func() bool) {
	ctx, cancel := context.WithCancel(ctx)
	p.work.Go(func() { // ends with l
		defer cancel()
		for {
			c, err := unixsock.Accept(l)
			if err != nil {
				return
			}
			p.work.Go(func() { p.serveRun(ctx, c) }) // ends with the run, or with ctx
		}
	})
	for ticks := time.Tick(sweepEvery); ctx.Err() == nil; {
		select {
		case <-ticks:
			if p.sweep(false) || !wanted() {
				cancel()
			}
		case <-ctx.Done():
		}
	}
	_ = l.Close()
	p.work.Wait()
	p.sweep(true)
	p.work.Wait()
}

// dialer makes the pool's connections.
type dialer struct {
	id     *session.Identity
	udp    *session.Endpoint
	getenv func(string) (string, bool)
}

func (d dialer) dial(ctx context.Context, h Host) (session.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if h.SSH == nil {
		addr, err := net.ResolveUDPAddr("udp", h.Address)
		if err != nil {
			return nil, err
		}
		return d.udp.DialPooled(ctx, addr, h.Agent)
	}
	h.SSH.Getenv = d.getenv
	h.SSH.ExtraArgs += " -a" // the system's ssh would forward the ssh-agent beyond the end of the run
	ssh, err := bootstrap.Dial(ctx, *h.SSH)
	if err != nil {
		return nil, err
	}
	bridge, err := ssh.Bridge(ctx, h.Home)
	if err != nil {
		return nil, errors.Join(err, ssh.Close())
	}
	tunnel := session.NewTunnel(bridge, d.id)
	conn, err := tunnel.DialPooled(ctx, session.TunnelAddr, h.Agent)
	if err != nil {
		return nil, errors.Join(err, tunnel.Close())
	}
	tunnel.EndWith(conn)
	return conn, nil
}

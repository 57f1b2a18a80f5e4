package daemon

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"volant/hostagent/home"
	"volant/internal/unixsock"
	"volant/wire/session"
)

const (
	tunnelIdle = time.Minute // a tunnel without a link is closed
	maxTunnels = 256         // at once
)

// listenLocal binds the local socket, reachable for this user alone.
func listenLocal(h home.Home) (*net.UnixListener, error) {
	return unixsock.Listen(h.Path(home.SocketName))
}

// Bridge connects standard input and output of `volant-agent bridge` with the
// agent that serves the home, until either ends.
func Bridge(h home.Home, in io.Reader, out io.Writer, ready func() error) error {
	c, err := unixsock.Dial(context.Background(), h.Path(home.SocketName))
	if err != nil {
		return fmt.Errorf("connecting to the agent: %w", err)
	}
	defer c.Close() //nolint:errcheck // nothing was written
	if err := ready(); err != nil {
		return err
	}
	end := make(chan struct{}, 2)
	go func() { // ends with in, or with the process
		_, _ = io.Copy(c, in)
		end <- struct{}{}
	}()
	go func() { // ends with c
		_, _ = io.Copy(out, c)
		end <- struct{}{}
	}()
	<-end
	return nil
}

// acceptLocal serves tunnels that come over the local socket until it is closed.
func (a *Agent) acceptLocal(ctx context.Context, l *net.UnixListener, id *session.Identity, g *home.Gate, conns *sync.WaitGroup) {
	tokens := make(chan struct{}, maxTunnels)
	for {
		c, err := unixsock.Accept(l)
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				a.log.Error("Local socket closed", "err", err)
			}
			return
		}
		if len(tokens) == cap(tokens) {
			_ = c.Close()
			continue
		}
		tokens <- struct{}{}
		conns.Go(func() { // ends with the tunnel
			defer func() { <-tokens }()
			a.serveTunnel(ctx, c, id, g.AllowOverSSH)
		})
	}
}

// serveTunnel serves the links that come over one stream. It returns when the stream or ctx
// ends, or after tunnelIdle without a link.
func (a *Agent) serveTunnel(ctx context.Context, rw io.ReadWriteCloser, id *session.Identity, allow func(ed25519.PublicKey) error) {
	ep := session.NewTunnel(rw, id)
	defer ep.Close() //nolint:errcheck // nothing was written
	l, err := ep.Listen(allow)
	if err != nil {
		a.log.Warn("Tunnel cannot be used", "err", err)
		return
	}
	var conns sync.WaitGroup
	defer conns.Wait()
	links := make(chan struct{}, maxTunnels)
	for {
		wait, cancel := context.WithTimeout(ctx, tunnelIdle)
		conn, err := l.Accept(wait)
		late := wait.Err() != nil && ctx.Err() == nil
		cancel()
		switch {
		case err == nil && len(links) < cap(links):
			links <- struct{}{}
			conns.Go(func() { // ends with the connection and its sub-tasks
				defer func() { <-links }()
				if err := a.ServeConn(ctx, conn); err != nil {
					a.log.Info("Connection rejected", "remote", conn.RemoteAddr(), "err", err)
				}
			})
		case err == nil:
			_ = conn.Close(session.CodeRefused, "too many connections")
		case late && len(links) > 0:
		default:
			_ = ep.Close() // the links end, their sub-tasks go on
			return
		}
	}
}

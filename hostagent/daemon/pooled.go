package daemon

import (
	"context"
	"sync"
	"time"

	"volant/wire/outbound"
	"volant/wire/session"
)

// servePooled serves a connection that a controller keeps between its runs. Each stream is a
// link, and needs the same permission as a new connection.
func (a *Agent) servePooled(ctx context.Context, conn session.Conn) error {
	var links sync.WaitGroup
	defer links.Wait()
	for {
		s, err := session.AcceptPooled(ctx, conn)
		if err != nil {
			return nil // the pool or the agent ends
		}
		if a.allowPooledLink(conn) != nil {
			s.Reset() // the run logs in over SSH; links that are up check for themselves
			continue
		}
		links.Go(func() { // ends with the stream and its sub-tasks
			if err := a.ServeConn(ctx, session.AgentMux(outbound.Channel{Stream: s}, conn.Peer(), conn.RemoteAddr())); err != nil {
				a.log.Info("Connection rejected", "remote", conn.RemoteAddr(), "err", err)
			}
		})
	}
}

// allowPooledLink returns an error if the controller may not open another link on conn.
func (a *Agent) allowPooledLink(conn session.Conn) error {
	switch {
	case a.allow == nil:
		return nil
	case conn.RemoteAddr() == session.TunnelAddr.String():
		return a.allowOverSSH(conn.Peer())
	default:
		return a.allow(conn.Peer(), time.Time{})
	}
}

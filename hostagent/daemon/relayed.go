package daemon

import (
	"context"
	"crypto/ed25519"
	"io"

	"volant/wire/session"
)

// ServeRelayed serves the controller that comes over a stream of a relay, if allow accepts
// its key. It takes over rw. The link ends with ctx; its sub-tasks go on and are waited for.
func (a *Agent) ServeRelayed(ctx context.Context, rw io.ReadWriteCloser, id *session.Identity, allow func(ed25519.PublicKey) error) {
	conn, err := id.AcceptStream(ctx, rw, allow)
	if err == nil {
		defer context.AfterFunc(ctx, func() { _ = conn.Close(session.CodeShutdown, "the agent is stopping") })()
		err = a.ServeConn(ctx, conn)
	}
	if err != nil {
		a.log.Info("Connection rejected", "remote", "relay", "err", err)
	}
}

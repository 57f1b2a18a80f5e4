package daemon

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"io"

	"volant/wire/session"
)

// ServeRelayed serves the controller that comes over a stream of a relay, if allow accepts
// its key. It takes over rw. The link ends with ctx; its sub-tasks go on and are waited for.
func (a *Agent) ServeRelayed(ctx context.Context, rw io.ReadWriteCloser, id *session.Identity, allow func(ed25519.PublicKey) error) {
	first := make([]byte, 1)
	stop := context.AfterFunc(ctx, func() { _ = rw.Close() })
	if _, err := io.ReadFull(rw, first); !stop() || err != nil {
		_ = rw.Close()
		return
	}
	whole := struct {
		io.Reader
		io.WriteCloser
	}{io.MultiReader(bytes.NewReader(first), rw), rw}
	if !session.BeginsStream(first[0]) { // an older controller
		a.serveTunnel(ctx, whole, id, allow)
		return
	}
	conn, err := id.AcceptStream(ctx, whole, allow)
	if err == nil {
		defer context.AfterFunc(ctx, func() { _ = conn.Close(session.CodeShutdown, "the agent is stopping") })()
		err = a.ServeConn(ctx, conn)
	}
	if err != nil {
		a.log.Info("Connection rejected", "remote", "relay", "err", err)
	}
}

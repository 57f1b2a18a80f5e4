package doctor

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"io"
	"net"

	"volant/bootstrap"
	"volant/wire/session"
)

// AgentHangs reports whether a handshake through SSH with the agent in home times out. It fails if
// none can be attempted.
func AgentHangs(ctx context.Context, c *bootstrap.Client, home string) (bool, error) {
	bridge, err := c.Bridge(ctx, home)
	return err == nil && handshakeTimesOut(ctx, bridge), err
}

// handshakeTimesOut closes bridge. It expects a key that no agent has, so that the handshake ends
// with the agent's first response and opens no connection.
func handshakeTimesOut(ctx context.Context, bridge io.ReadWriteCloser) bool {
	public, key, _ := ed25519.GenerateKey(rand.Reader) // rand.Reader does not fail
	id, err := session.NewIdentity(key)
	if err != nil {
		_ = bridge.Close()
		return false
	}
	tunnel := session.NewTunnel(bridge, id)
	defer tunnel.Close() //nolint:errcheck // nothing was sent but the handshake

	_, err = tunnel.Dial(ctx, session.TunnelAddr, public)
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

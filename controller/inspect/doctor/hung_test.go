package doctor

import (
	"context"
	"crypto/ed25519"
	"io"
	"net"
	"testing"
	"time"

	"volant/wire/session"
)

func TestSilentAgentTimesOut(t *testing.T) {
	bridge, agent := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, agent) }()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if !handshakeTimesOut(ctx, bridge) {
		t.Error("expected a timeout")
	}
}

func TestListeningAgentDoesNotTimeOut(t *testing.T) {
	id, err := session.NewIdentity(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		t.Fatal(err)
	}
	bridge, agent := net.Pipe()
	tunnel := session.NewTunnel(agent, id)
	t.Cleanup(func() { _ = tunnel.Close() })
	if _, err := tunnel.Listen(func(ed25519.PublicKey) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if handshakeTimesOut(t.Context(), bridge) {
		t.Error("expected a response")
	}
}

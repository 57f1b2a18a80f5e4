package fleet

import (
	"crypto/ed25519"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

// TestFirstLinkWaitsForTheServer: the first link to an outbound agent waits a limited time for the server.
func TestFirstLinkWaitsForTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		agent, key, _ := ed25519.GenerateKey(nil)
		f, err := New(Config{Key: key})
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close() //nolint:errcheck // it has no links
		begin := time.Now()
		_, err = f.Link(t.Context(), Target{Relay: &Relay{Socket: filepath.Join(t.TempDir(), RelaySocket), Agent: agent}})
		if took := time.Since(begin); err == nil || !strings.Contains(err.Error(), "is not running on this machine") || took < restartWithin || took > 2*restartWithin {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

// TestSlowRelayIsAnOverload: hosts whose handshakes time out behind a busy relay get another
// attempt.
func TestSlowRelayIsAnOverload(t *testing.T) {
	for _, delay := range []time.Duration{0, slowHandshake + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			public, key, _ := ed25519.GenerateKey(nil)
			agent, err := session.NewIdentity(key)
			if err != nil {
				t.Fatal(err)
			}
			f, err := New(Config{Key: key})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close() //nolint:errcheck // the test has ended
			ours, theirs := net.Pipe()
			defer ours.Close() //nolint:errcheck // as above
			go func() {
				time.Sleep(delay) // the relay is busy
				link, err := agent.AcceptStream(t.Context(), theirs, func(ed25519.PublicKey) error { return nil })
				if err != nil {
					return
				}
				if s, err := link.OpenStream(t.Context()); err == nil {
					_ = frame.NewWriter(s).Send(&wire.Hello{Version: wire.Version, MinVersion: wire.MinVersion}) // overRelay reports a failure
				}
			}()
			begun := time.Now().Add(-time.Nanosecond)
			if _, err := f.overRelay(t.Context(), ours, public, true); err != nil {
				t.Fatal(err)
			}
			if got := f.overload.since(begun); got != (delay > 0) {
				t.Errorf("after a handshake of %s, the overload is %v", delay, got)
			}
		})
	}
}

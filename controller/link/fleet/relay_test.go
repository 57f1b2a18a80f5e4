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

// TestLinkWaitsForABusyRelay: a host is not unreachable because its server is slow.
func TestLinkWaitsForABusyRelay(t *testing.T) {
	for delay, wantLink := range map[time.Duration]bool{0: true, 20 * time.Second: true, 30 * time.Second: false} {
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
				time.Sleep(delay) // and still is
				if s, err := link.OpenStream(t.Context()); err == nil {
					_ = frame.NewWriter(s).Send(&wire.Hello{Version: wire.Version, MinVersion: wire.MinVersion}) // overRelay reports a failure
				}
			}()
			if _, err := f.overRelay(t.Context(), ours, public, true); (err == nil) != wantLink {
				t.Errorf("with two delays of %s, the error is %v", delay, err)
			}
			time.Sleep(delay) // the agent ends
		})
	}
}

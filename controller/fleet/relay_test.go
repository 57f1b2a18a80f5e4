package fleet

import (
	"crypto/ed25519"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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

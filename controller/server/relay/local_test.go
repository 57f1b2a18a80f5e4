package relay

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRunWaitsOnlyForAnAgentThatHasNotReconnectedYet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		expectWait := func(r *Relay, want time.Duration, agent string) {
			t.Helper()
			start := time.Now()
			r.find(t.Context(), fuzzKey)
			if got := time.Since(start); got != want {
				t.Errorf("expected a run to wait %s for an agent that %s, got %s", want, agent, got)
			}
		}
		expectWait(New(Options{}), waitFor, "has not reconnected")
		expectWait(New(Options{Begun: time.Now().Add(-2 * reconnectGrace)}), 0, "has had time to reconnect")

		r := New(Options{})
		r.arrived(fuzzKey)
		expectWait(r, 0, "has reconnected and left again")
	})
}

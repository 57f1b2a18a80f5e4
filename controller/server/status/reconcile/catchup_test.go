package reconcile

import (
	"slices"
	"testing"
	"time"
)

func TestCatchUpTakesReconnectedHostsInOrder(t *testing.T) {
	run := time.Date(2027, 1, 10, 3, 30, 0, 0, time.UTC)
	missed := map[string]time.Time{"back": run, "first": run, "away": run, "blind": run}
	connected := map[string]time.Time{
		"back": run.Add(2 * time.Hour), "first": run.Add(time.Hour),
		"blind": run.Add(-time.Hour), // it was connected, and the run did not reach it all the same
		"other": run.Add(time.Hour),
	}
	if got := reconnected(missed, connected); !slices.Equal(got, []string{"first", "back"}) {
		t.Errorf("got %v, want first and back", got)
	}
}

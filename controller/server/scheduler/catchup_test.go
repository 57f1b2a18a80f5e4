package scheduler

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestCatchUpTakesReconnectedHostsInTurns(t *testing.T) {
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
	for i := range 400 {
		name := fmt.Sprint("laptop", i)
		missed[name], connected[name] = run, run.Add(time.Minute)
	}
	if got := reconnected(missed, connected); len(got) != maxCatchUpHosts {
		t.Errorf("got %d hosts, want %d", len(got), maxCatchUpHosts)
	}
}

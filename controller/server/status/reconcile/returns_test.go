package reconcile

import (
	"testing"
	"time"

	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
)

func TestProbeIsRepeatedAfterAPanic(t *testing.T) {
	now := time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC)
	// Without a database, each search for hosts panics.
	rc := New(&requests.Service{Env: &core.Env{Now: func() time.Time { return now }}})

	for i, wantSearch := range []bool{true, false, true} {
		if err := rc.startProbe(t.Context(), "infra", "site"); (err != nil) != wantSearch {
			t.Errorf("call %d: got the error %v, want a search that fails: %t", i+1, err, wantSearch)
		}
		now = now.Add(probeInterval / 2)
	}
}

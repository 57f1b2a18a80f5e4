package fleet

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/wire"
)

func TestWaitForAnEarlierRunIsShownOnceAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warnings []string
		l := &hostLink{name: "db1", f: &Fleet{cfg: Config{Warn: func(text string) { warnings = append(warnings, text) }}}}
		refusal := &wire.Fault{Code: wire.FaultOverlap, Text: "a task of request 7 is still running"}

		start := time.Now()
		var err error
		for err == nil {
			err = l.awaitEarlierRun(t.Context(), refusal)
		}

		if waited := time.Since(start); waited < overlapTimeout || waited > overlapTimeout+maxOverlapPause {
			t.Errorf("expected to wait for %v, got %v", overlapTimeout, waited)
		}
		if !errors.As(err, new(*Unreachable)) || !strings.Contains(err.Error(), refusal.Text) {
			t.Errorf("expected the host to be unreachable with the cause, got %v", err)
		}
		if len(warnings) != 1 || !strings.Contains(warnings[0], "db1") {
			t.Errorf("expected one warning that names the host, got %q", warnings)
		}
		if l.awaitEarlierRun(t.Context(), refusal) == nil {
			t.Error("expected the next task not to wait again")
		}
	})
}

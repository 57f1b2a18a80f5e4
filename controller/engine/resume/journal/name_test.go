package journal

import (
	"testing"
	"time"
)

// TestNamesOfOneInstant: runs that servers start at the same time have different names.
func TestNamesOfOneInstant(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 1<<14, time.UTC)
	for request, want := range map[int64]string{0: "20260102-030405-0001", 10: "20260102-030405-0001000a", 11: "20260102-030405-0001000b"} {
		if got := Name(at, RunID(at), request); got != want {
			t.Errorf("request %d: %s", request, got)
		}
	}
}

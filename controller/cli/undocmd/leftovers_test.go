package undocmd

import (
	"testing"

	"volant/controller/report/record"
)

func TestLeftoversOfUnexaminedHost(t *testing.T) {
	results := []*record.Undone{{State: record.HostUndoFailed, ChangesRemain: true}}
	if got, want := leftovers(results, false), " Changes may remain on 1 host."; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

package record

import (
	"testing"
)

// TestFormatOneIsStillReadable reads a record of format 1, which users have.
func TestFormatOneIsStillReadable(t *testing.T) {
	r, err := Dir("testdata").Read("20261224-150600-0001")
	if err != nil {
		t.Fatal(err)
	}
	if r.User != "root" || r.State != StateSomeFailed || len(r.Hosts.Hosts) != 3 || r.Source == nil || len(r.Wrong) != 1 || len(r.Wrong[0].Hosts) != 1 || len(r.Changed) == 0 {
		t.Errorf("%+v", r)
	}
}

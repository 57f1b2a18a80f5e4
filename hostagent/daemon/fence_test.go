package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"volant/wire"
)

// TestFenceIsDurable: an agent that was restarted still refuses an expired lease.
func TestFenceIsDurable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "fences.json")
	if err := os.WriteFile(path, []byte(`{"a":3}`), 0o600); err != nil { // the format since commit 52032bd
		t.Fatal(err)
	}
	for _, c := range []struct {
		fence wire.Fence
		want  error
	}{
		{wire.Fence{Server: "a", Number: 3}, errFenced},
		{wire.Fence{Server: "a", Number: 5}, nil},
		{wire.Fence{Server: "b", Number: 1, Expired: map[string]int64{"a": 5}}, nil},
		{wire.Fence{Server: "b", Number: 1, Expired: map[string]int64{"a": 4}}, nil}, // a run that started earlier
		{wire.Fence{Server: "a", Number: 5}, errFenced},
		{wire.Fence{Server: "a", Number: 6}, nil},
	} {
		a := &Agent{fences: fences{path: path}}
		if err := a.checkFence(&c.fence); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c.fence, err)
		}
	}
}

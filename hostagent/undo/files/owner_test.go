package files

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOwnerNamesFollowTheirFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "passwd")
	var cache nameCache
	for _, want := range []string{"ann", "bob"} {
		if err := os.WriteFile(file, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := cache.get(file, 1000, func(string) string { return want }); got != want {
			t.Errorf("got the name %q, expected %q", got, want)
		}
	}
}

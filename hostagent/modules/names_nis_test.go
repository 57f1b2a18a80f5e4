package modules

import (
	"os"
	"testing"
)

func TestWithoutNIS(t *testing.T) {
	path := t.TempDir() + "/group"
	if withoutNIS(path) {
		t.Error("a file that cannot be read counts as local")
	}
	for text, want := range map[string]bool{"www-data:x:33:\n\n": true, "root:x:0:\n+:::": false, " -games\n": false} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil || withoutNIS(path) != want {
			t.Errorf("%q: want %v (%v)", text, want, err)
		}
	}
}

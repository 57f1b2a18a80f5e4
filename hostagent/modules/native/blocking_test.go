package native

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRemovalStopsWhenAbandoned(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c"} {
		must(t, os.MkdirAll(filepath.Join(dir, name, "sub"), 0o700))
	}
	left := func() int {
		entries, _ := os.ReadDir(dir)
		return len(entries)
	}
	env := &Env{Abandoned: func() bool { return left() < 3 }}
	if err := env.RemoveAll(dir); err == nil || left() != 2 {
		t.Errorf("got %v and %d entries, expected an error and 2", err, left())
	}
}

package yaml

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
)

// TestPrefetch: a file that was prefetched loads as any other, also if it changed meanwhile.
func TestPrefetch(t *testing.T) {
	for _, tt := range []struct {
		before, after string
		warnings      int
	}{{"a: 2", "a: 2", 0}, {"a: 1", "a: 2", 0}, {"a: [", "a: 2", 0}, {"a: 1\na: 2", "a: 1\na: 2", 1}} {
		path := filepath.Join(t.TempDir(), "main.yml")
		var said notes
		seen := 0
		f := &Files{Sink: &said, Seen: func(string, []byte) { seen++ }}
		for _, text := range []string{tt.before, tt.after} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			f.Prefetch(path)
		}
		v, _, err := f.LoadFile(path)
		if got := value.Repr(v); err != nil || got != "{'a': 2}" || seen != 1 || len(said) != tt.warnings {
			t.Errorf("%q, then %q: %s, %v; read %d times, %d warnings", tt.before, tt.after, got, err, seen, len(said))
		}
	}
}

package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestReplaceLeavesNoTemporaryFile(t *testing.T) {
	dir := t.TempDir()
	path, other := filepath.Join(dir, "a"), filepath.Join(dir, "b")
	put(t, other, "other", 0o644)
	link(t, other, path)
	for _, text := range []string{"first", "second"} {
		if err := Replace(path, []byte(text), 0o640); err != nil {
			t.Fatal(err)
		}
		holds(t, path, text, 0o640)
	}
	holds(t, other, "other", 0o644)
	if err := os.Mkdir(filepath.Join(dir, "c"), 0o700); err != nil {
		t.Fatal(err)
	}
	if Replace(filepath.Join(dir, "c"), nil, 0o600) == nil {
		t.Error("a directory was replaced")
	}
	if names, err := os.ReadDir(dir); err != nil || len(names) != 3 {
		t.Errorf("left: %v, %v", names, err)
	}
}

func TestReplaceWithKeepsTheOldFileIfWritingFails(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	put(t, path, "old", 0o644)
	failure := errors.New("the source ended early")
	err := ReplaceWith(path, 0o700, func(f *os.File) error {
		_, err := f.WriteString("part")
		return errors.Join(err, failure)
	})
	if !errors.Is(err, failure) {
		t.Errorf("got the error %v, want %v", err, failure)
	}
	holds(t, path, "old", 0o644)
}

package hostenv

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

func TestContentsIgnoreOnlyEqualRewrites(t *testing.T) {
	t.Run("changes", func(t *testing.T) { testFiles(t, NewContents) })
	dir := t.TempDir()
	path := dir + "/limits.conf"
	replace := func(text string, mode os.FileMode) func() error {
		return func() error {
			return errors.Join(os.WriteFile(dir+"/new", []byte(text), mode), os.Rename(dir+"/new", path))
		}
	}
	large := strings.Repeat("a", maxContent+1)
	f := NewContents(dir + "/")
	seen := map[uint64]bool{f.Stamp(): true}
	for _, c := range []struct {
		name    string
		do      func() error
		changed bool
	}{
		{"created", replace("a", 0o600), true},
		{"replaced by a copy", replace("a", 0o600), false},
		{"the same mode", func() error { return os.Chmod(path, 0o600) }, false},
		{"other content", replace("b", 0o600), true},
		{"the first content again", replace("a", 0o600), true},
		{"another mode", replace("a", 0o400), true},
		{"another mode of the directory", func() error { return os.Chmod(dir, 0o711) }, true},
		{"large", replace(large, 0o600), true},
		{"large, replaced by a copy", replace(large, 0o600), true},
		{"removed", func() error { return os.Remove(path) }, true},
	} {
		before := time.Now()
		time.Sleep(25 * time.Millisecond) // the kernel's file clock must pass before
		if err := c.do(); err != nil {
			t.Fatal(err)
		}
		stamp := f.Stamp()
		if since := f.ChangedSince(before); seen[stamp] == c.changed || since != c.changed {
			t.Errorf("%s: new stamp: %v, ChangedSince: %v, want %v", c.name, !seen[stamp], since, c.changed)
		}
		seen[stamp] = true
	}
}

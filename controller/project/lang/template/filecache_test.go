package template

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

func TestCachedFileIsReadAgainDespiteSameSizeAndTime(t *testing.T) {
	var cache fileCache
	path, modified := filepath.Join(t.TempDir(), "t.j2"), time.Unix(1e9, 1)
	for _, text := range []string{"one", "two"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, modified, modified); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "a settled file", func() bool { return fileid.Stat(path).Settled() })
		first, _ := cache.read(nil, path)
		second, err := cache.read(nil, path)
		if err != nil || string(second) != text || &first[0] != &second[0] {
			t.Errorf("want %q from the cache, got %q and %v", text, second, err)
		}
	}
}

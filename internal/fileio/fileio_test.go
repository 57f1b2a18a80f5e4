package fileio

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestCopyFileObeysLimit(t *testing.T) {
	path, text := filepath.Join(t.TempDir(), "f"), strings.Repeat("abcdefg", 10000)
	_, want := os.Open(path)
	if _, err := Open(path); err == nil || err.Error() != want.Error() {
		t.Errorf("got %v, want %v", err, want)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, limit := range []int{0, 5, 40000, len(text), 1 << 30} {
		var b strings.Builder
		if err := CopyFile(&b, path, int64(limit)); err != nil || b.String() != text[:min(limit, len(text))] {
			t.Errorf("limit %d: %d bytes, %v", limit, b.Len(), err)
		}
	}
	if err := CopyFile(io.Discard, filepath.Dir(path), 1); !errors.Is(err, syscall.EISDIR) {
		t.Errorf("a directory: %v", err)
	}
}

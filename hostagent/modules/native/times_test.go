package native

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestFileTimesAfter2038AreKept(t *testing.T) {
	dir := t.TempDir()
	from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
	for _, path := range []string{from, to} {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	atime, mtime := time.Unix(1<<31+1, 0), time.Unix(1<<32+2, 0)
	if err := SetTimes(from, atime, mtime); err != nil {
		t.Fatal(err)
	}
	if err := CopyStat(from, to); err != nil {
		t.Fatal(err)
	}
	var st syscall.Stat_t
	if err := syscall.Stat(to, &st); err != nil {
		t.Fatal(err)
	}
	if got := FileTimes(to, &st); !got.Atime.Equal(atime) || !got.Mtime.Equal(mtime) {
		t.Errorf("expected the times %v and %v, got %+v", atime, mtime, got)
	}
}

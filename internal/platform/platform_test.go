package platform

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestShortPathFitsSocketAddress(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 150))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	path, used := filepath.Join(dir, "socket"), ""
	if err := ShortPath(path, func(short string) error {
		used = short
		l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: short})
		if err != nil {
			return err
		}
		l.SetUnlinkOnClose(false)
		return l.Close()
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Errorf("expected the socket at its long path: %v", err)
	}
	if _, err := os.Stat(used); err == nil {
		t.Errorf("expected %s to be gone", used)
	}
}

func TestReadableWaitsForInput(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	if ready, _ := Readable(int(r.Fd()), time.Millisecond); ready {
		t.Error("expected no input in an empty pipe")
	}
	if _, err := w.WriteString("x"); err != nil {
		t.Fatal(err)
	}
	if ready, err := Readable(int(r.Fd()), time.Second); !ready || err != nil {
		t.Errorf("expected input, got %v, %v", ready, err)
	}
}

package actions

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// TestFetchKeepsPipe expects fetch to write to a pipe without replacing it.
func TestFetchKeepsPipe(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	d := &fetchDest{root: dir, name: "pipe", path: path}
	if sum, _, err := d.sums(); sum != "" || err != nil {
		t.Errorf("%q, %v", sum, err)
	}
	got := make(chan string)
	go func() { // ends when the pipe was written
		b, _ := os.ReadFile(path)
		got <- string(b)
	}()
	w, err := d.create(0o600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("text")); err != nil {
		t.Error(err)
	}
	if err := w.commit(t.Context()); err != nil {
		t.Error(err)
	}
	if text := <-got; text != "text" {
		t.Errorf("read %q", text)
	}
	if st, err := os.Lstat(path); err != nil || st.Mode().Type() != fs.ModeNamedPipe {
		t.Errorf("%v, %v", st, err)
	}
}

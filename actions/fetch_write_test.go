package actions

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"volant/internal/py/value"
)

// startFetch returns a writer that has received text for a file in dir.
func startFetch(t *testing.T, dir, name string, named bool, text string) *fetchWriter {
	t.Helper()
	d := &fetchDest{root: dir, name: name, path: filepath.Join(dir, name), named: named}
	w, err := d.create(0o600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	return w
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("expected %q in %s, got %q, %v", want, path, got, err)
	}
}

func TestFetchedMode(t *testing.T) {
	for _, c := range []struct {
		task   Task
		remote string
		want   fs.FileMode
	}{
		{Task{}, "0640", 0o640},
		{Task{}, "0400", 0o600},
		{Task{}, "4755", 0o755},
		{Task{}, "no number", 0o600},
		{Task{Become: true}, "0600", 0o666},
		{Task{Local: true}, "0600", 0o666},
	} {
		info, err := readStat("/file", value.DictOf("stat", value.DictOf("exists", true, "mode", c.remote)))
		if err != nil {
			t.Fatal(err)
		}
		if got := fetchedMode(&Run{Task: &c.task}, info.mode); got != c.want {
			t.Errorf("%s with become %t and local %t: expected %v, got %v", c.remote, c.task.Become, c.task.Local, c.want, got)
		}
	}
}

func TestFetchedFileIsNeverPublic(t *testing.T) {
	dir := t.TempDir()
	name := strings.Repeat("n", 255)
	for _, text := range []string{"a new file", "over it"} {
		w := startFetch(t, dir, name, false, text)
		if info, err := w.file.Stat(); err != nil || info.Mode() != 0o600 {
			t.Errorf("during the transfer: %v, %v", info, err)
		}
		if err := w.commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(w.dest.path); err != nil || info.Mode() != 0o600 {
			t.Errorf("afterward: %v, %v", info, err)
		}
		wantContent(t, w.dest.path, text)
	}
	if err := startFetch(t, dir, name, false, "with a wrong checksum").discard(); err != nil {
		t.Error(err)
	}
	wantContent(t, filepath.Join(dir, name), "over it")
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("expected one file, got %v, %v", left, err)
	}
}

func TestFetchFollowsOnlyANamedLink(t *testing.T) {
	dir, target := t.TempDir(), filepath.Join(t.TempDir(), "target")
	link := filepath.Join(dir, "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"through a dangling link", "to a file"} {
		if err := startFetch(t, dir, "link", true, text).commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantContent(t, target, text)
	}

	below := &fetchDest{root: dir, name: "link", path: link}
	_, _, readErr := below.sums()
	_, writeErr := below.create(0o600)
	for _, err := range []error{readErr, writeErr} {
		if _, refused := errors.AsType[*Failure](err); !refused {
			t.Errorf("expected a link below dest to be refused, got %v", err)
		}
	}
}

func TestHostsThatShareADestDoNotMix(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "shared")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Link(path, path+"-too")); err != nil {
		t.Fatal(err)
	}
	const unit = 1 << 16
	var writers []*fetchWriter
	for n := 16; n > 0; n-- {
		writers = append(writers, startFetch(t, dir, "shared", true, strings.Repeat(string(rune(n)), n*unit)))
	}
	var wg sync.WaitGroup
	for _, w := range writers {
		wg.Go(func() {
			if err := w.commit(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	got, err := os.ReadFile(path + "-too")
	if err != nil || len(got) == 0 {
		t.Fatalf("expected the hard link to have the content, got %d bytes, %v", len(got), err)
	}
	if !bytes.Equal(got, bytes.Repeat(got[:1], int(got[0])*unit)) {
		t.Error("the file is that of no host")
	}
}

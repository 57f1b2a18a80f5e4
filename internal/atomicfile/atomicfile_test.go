package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

func put(t *testing.T, path, text string, mode fs.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil {
		t.Fatal(err)
	}
}

// holds checks the content and the mode of a file, and that no other file was
// left in its directory.
func holds(t *testing.T, path, text string, mode fs.FileMode) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil || string(got) != text {
		t.Errorf("%s holds %q, %v; want %q", path, got, err, text)
	}
	if st, err := os.Stat(path); err != nil || st.Mode().Perm() != mode {
		t.Errorf("%s: %v, %v; want %v", path, st.Mode(), err, mode)
	}
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".volant-*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// TestOnlyContentChanges: only the content of an existing file changes, and links stay links.
func TestOnlyContentChanges(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o027))
	dir := t.TempDir()
	t.Chdir(dir)
	kept := Options{Mode: 0o666}
	for _, c := range []struct {
		name   string
		before func()
		path   string // written
		file   string // that holds it then
		opt    Options
		mode   fs.FileMode
	}{
		{"new", func() {}, "a", "a", kept, 0o640},
		{"new, mode exactly", func() {}, "a", "a", Options{Mode: 0o644, Anew: true}, 0o644},
		{"there", func() { put(t, "a", "longer than the new text", 0o604) }, "a", "a", kept, 0o604},
		{"there, mode exactly", func() { put(t, "a", "old", 0o640) }, "a", "a", Options{Mode: 0o600, Anew: true, Shred: true, Sync: true}, 0o600},
		{"link", func() { put(t, "a", "old", 0o640); link(t, "a", "l") }, "l", "a", kept, 0o640},
		{"link, mode exactly", func() { put(t, "a", "old", 0o640); link(t, "a", "l") }, "l", "a", Options{Mode: 0o644, Anew: true}, 0o644},
		{"links through a directory", func() {
			if err := os.Mkdir("d", 0o755); err != nil {
				t.Fatal(err)
			}
			put(t, "d/a", "old", 0o640)
			link(t, "d", "l1")
			link(t, filepath.Join(dir, "l1", "a"), "l")
		}, "l", "d/a", kept, 0o640},
		{"link to a file that is not there", func() { link(t, "a", "l") }, "l", "a", kept, 0o640},
		{"second name", func() {
			put(t, "a", "longer than the new text", 0o640)
			if err := os.Link("a", "b"); err != nil {
				t.Fatal(err)
			}
		}, "a", "b", kept, 0o640},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.before()
			defer func() {
				all, _ := filepath.Glob("*")
				for _, f := range all {
					_ = os.RemoveAll(f)
				}
			}()
			if err := Check(c.path); err != nil {
				t.Error(err)
			}
			was, _ := os.Lstat(c.path)
			if err := Write(c.path, []byte("new"), c.opt); err != nil {
				t.Fatal(err)
			}
			holds(t, c.file, "new", c.mode)
			if is, err := os.Lstat(c.path); err != nil || was != nil && is.Mode().Type() != was.Mode().Type() {
				t.Errorf("was %v, is %v, %v", was, is, err)
			}
		})
	}
}

func link(t *testing.T, to, path string) {
	t.Helper()
	if err := os.Symlink(to, path); err != nil {
		t.Fatal(err)
	}
}

// TestPipeIsWrittenTo: a named pipe is written to, and checking it first does not end its reader.
func TestPipeIsWrittenTo(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	got := make(chan string)
	go func() { // ends when the pipe was written
		b, err := os.ReadFile(path)
		if err != nil {
			t.Error(err)
		}
		got <- string(b)
	}()
	if err := Check(path); err != nil {
		t.Error(err)
	}
	if err := Write(path, []byte("new"), Options{Mode: 0o644, Anew: true, Shred: true}); err != nil {
		t.Error(err)
	}
	if text := <-got; text != "new" {
		t.Errorf("read %q", text)
	}
	if st, err := os.Lstat(path); err != nil || st.Mode()&fs.ModeNamedPipe == 0 {
		t.Errorf("%v, %v", st, err)
	}
}

// TestDevicesAreNotReplaced: devices are not replaced, and a full one is an error.
func TestDevicesAreNotReplaced(t *testing.T) {
	dir := t.TempDir()
	link(t, "/dev/null", filepath.Join(dir, "null"))
	for _, path := range []string{"/dev/null", filepath.Join(dir, "null")} {
		if err := errors.Join(Check(path), Write(path, []byte("new"), Options{Mode: 0o644, Anew: true, Shred: true})); err != nil {
			t.Error(err)
		}
	}
	if st, err := os.Lstat("/dev/null"); err != nil || st.Mode()&fs.ModeCharDevice == 0 {
		t.Fatalf("%v, %v", st, err)
	}
	if err := Write("/dev/full", []byte("new"), Options{}); !errors.Is(err, syscall.ENOSPC) {
		t.Error(err)
	}
}

// TestDescriptorKeepsOffset: writing to /dev/fd/N continues at the descriptor's offset, also for a regular file.
func TestDescriptorKeepsOffset(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if _, err := f.WriteString("before\n"); err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Dup(int(f.Fd())) // inherited ones are not closed on exec
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(fd) }()
	path := "/dev/fd/" + strconv.Itoa(fd)
	if err := errors.Join(Check(path), Write(path, []byte("new\n"), Options{Mode: 0o600, Anew: true})); err != nil {
		t.Fatal(err)
	}
	for _, open := range []func(string, fs.FileMode) (*os.File, error){Create, Append} {
		s, err := open(path, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(s, "stream\n"); err != nil {
			t.Error(err)
		}
		_ = s.Close()
	}
	if _, err := f.WriteString("after\n"); err != nil {
		t.Fatal(err)
	}
	holds(t, f.Name(), "before\nnew\nstream\nstream\nafter\n", 0o666&^umask())
	ours := "/proc/self/fd/" + strconv.Itoa(int(f.Fd()))
	if err := Write(ours, []byte("x"), Options{}); !errors.Is(err, syscall.EBADF) {
		t.Errorf("a file that this process opened itself: %v", err)
	}
}

func umask() fs.FileMode {
	m := syscall.Umask(0)
	syscall.Umask(m)
	return fs.FileMode(m)
}

// TestErrorsNameGivenPath: errors name the path as it was given.
func TestErrorsNameGivenPath(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	link(t, "loop", "loop")
	for path, want := range map[string]syscall.Errno{
		"": syscall.ENOENT, ".": syscall.EISDIR, "new/": syscall.EISDIR, "missing/a": syscall.ENOENT, "loop": syscall.ELOOP,
	} {
		for _, err := range []error{Check(path), Write(path, nil, Options{})} {
			var named *fs.PathError
			if !errors.Is(err, want) || !errors.As(err, &named) || named.Path != path {
				t.Errorf("%q: %v, want %v", path, err, want)
			}
		}
	}
}

// TestFailedFillKeepsOldFile: an incomplete write leaves the previous file.
func TestFailedFillKeepsOldFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup")
	put(t, path, "old", 0o644)
	broken := errors.New("the source is broken")
	err := Fill(path, 0o600, func(w io.Writer) error {
		_, err := io.WriteString(w, "half")
		return errors.Join(err, broken)
	})
	if !errors.Is(err, broken) {
		t.Error(err)
	}
	holds(t, path, "old", 0o644)
	err = Fill(path, 0o600, func(w io.Writer) error {
		_, err := io.WriteString(w, "new")
		return err
	})
	if err != nil {
		t.Error(err)
	}
	holds(t, path, "new", 0o600)
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
		t.Errorf("left behind: %v", left)
	}
	if err := Fill(filepath.Join(path, "below"), 0o600, func(io.Writer) error { return nil }); err == nil {
		t.Error("a file in a file")
	}
}

package hostenv

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// TestStampChangesWithTheFiles expects the stamp to change after each of these changes, and only then.
func TestStampChangesWithTheFiles(t *testing.T) {
	t.Run("new", func(t *testing.T) { testFiles(t, NewFiles) })
	t.Run("watched", func(t *testing.T) { testFiles(t, watchedFiles) })
}

// watchedFiles returns Files that were asked often enough to use inotify.
func watchedFiles(paths ...string) *Files {
	f := NewFiles(paths...)
	for range watchAfter + 1 {
		f.Stamp()
	}
	return f
}

func testFiles(t *testing.T, newFiles func(...string) *Files) {
	dir := t.TempDir()
	file, sub := filepath.Join(dir, "file"), filepath.Join(dir, "sub")
	link := filepath.Join(dir, "link")
	f := newFiles(file, sub+"/", link, filepath.Join(dir, "a/b/c"))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	last := f.Stamp()
	for _, c := range []struct {
		name string
		do   func()
	}{
		{"a file appears", func() { must(os.WriteFile(file, []byte("a"), 0o644)) }},
		{"it is written in place", func() { must(os.WriteFile(file, []byte("b"), 0o644)) }},
		{"a directory appears", func() { must(os.Mkdir(sub, 0o755)) }},
		{"a file in it", func() { must(os.WriteFile(filepath.Join(sub, "x"), []byte("a"), 0o644)) }},
		{"which is written in place", func() { must(os.WriteFile(filepath.Join(sub, "x"), []byte("b"), 0o644)) }},
		{"and replaced, with its old time", func() {
			st, err := os.Stat(filepath.Join(sub, "x"))
			must(err)
			must(os.WriteFile(filepath.Join(dir, "y"), []byte("c"), 0o644))
			must(os.Chtimes(filepath.Join(dir, "y"), time.Time{}, st.ModTime()))
			must(os.Rename(filepath.Join(dir, "y"), filepath.Join(sub, "x")))
		}},
		{"a link appears, and what it leads to", func() {
			must(os.Symlink("sub/y", link))
			must(os.WriteFile(filepath.Join(sub, "y"), []byte("a"), 0o644))
		}},
		{"which is written in place", func() { must(os.WriteFile(filepath.Join(sub, "y"), []byte("b"), 0o644)) }},
		{"the directory goes", func() { must(os.RemoveAll(sub)) }},
		{"a path appears, with two directories above it", func() { must(os.MkdirAll(filepath.Join(dir, "a/b/c"), 0o755)) }},
	} {
		time.Sleep(5 * time.Millisecond) // separates the changes by a tick of the kernel's file clock
		c.do()
		now := f.Stamp()
		if now == last {
			t.Errorf("%s: no change seen", c.name)
		}
		if now != f.Stamp() {
			t.Errorf("%s: a change seen where there is none", c.name)
		}
		last = now
	}
}

func TestFileWithTwoNamesIsNotSeenByItsDirectory(t *testing.T) {
	path := t.TempDir() + "/shadow"
	if err := os.WriteFile(path, nil, 0o200); err != nil {
		t.Fatal(err)
	}
	if !onlyInDirectory(path) {
		t.Skip("the kernel does not tell mount points")
	}
	if err := os.Link(path, t.TempDir()+"/other"); err != nil {
		t.Fatal(err)
	}
	if onlyInDirectory(path) || onlyInDirectory(t.TempDir()) {
		t.Error("a change through the other name, or within a directory, would be missed")
	}
}

func TestFilesSeeChangesFarAbove(t *testing.T) {
	for _, c := range []struct{ name, from, to string }{
		{"a link is replaced", "/next", "/current"},
		{"its target is renamed", "/release", "/old"},
	} {
		dir := t.TempDir()
		if err := errors.Join(os.MkdirAll(dir+"/release/lib/pkg", 0o755), os.Symlink("release", dir+"/current"), os.Symlink("other", dir+"/next")); err != nil {
			t.Fatal(err)
		}
		f := watchedFiles(dir + "/current/lib/pkg")
		before := f.Stamp()
		if err := os.Rename(dir+c.from, dir+c.to); err != nil {
			t.Fatal(err)
		}
		if f.Stamp() == before {
			t.Errorf("%s: no change seen", c.name)
		}
	}
}

func TestFilesIgnoreOtherEntriesOfTheirDirectory(t *testing.T) {
	dir := t.TempDir()
	write := func(name string) error { return os.WriteFile(dir+"/"+name, []byte(name), 0o644) }
	if err := errors.Join(write("file"), os.Mkdir(dir+"/v1", 0o755), write("v1/f"), os.Symlink("v1", dir+"/hop"), os.Symlink("hop", dir+"/current"),
		os.Symlink("current/f", dir+"/link")); err != nil {
		t.Fatal(err)
	}
	f := watchedFiles(dir+"/file", dir+"/missing/below", dir+"/link")
	for _, c := range []struct {
		name  string
		quiet bool
		do    func() error
	}{
		{"another file comes and goes", true, func() error {
			return errors.Join(write("other"), os.Rename(dir+"/other", dir+"/o"), os.Remove(dir+"/o"))
		}},
		{"a file is renamed to a watched name", false, func() error { return errors.Join(write("other"), os.Rename(dir+"/other", dir+"/file")) }},
		{"a link on the way to a target is removed", false, func() error { return os.Remove(dir + "/hop") }},
		{"it comes back", false, func() error { return os.Symlink("v1", dir+"/hop") }},
		{"a missing directory appears", false, func() error { return os.Mkdir(dir+"/missing", 0o755) }},
		{"the directory's mode changes", false, func() error { return os.Chmod(dir, 0o750) }},
	} {
		f.look()
		if err := c.do(); err != nil {
			t.Fatal(err)
		}
		if got := f.watch.quiet(); got != c.quiet {
			t.Errorf("%s: quiet is %v, expected %v", c.name, got, c.quiet)
		}
	}
}

func TestFilesFollowRelativeLinksInLinkedDirectories(t *testing.T) {
	dir := t.TempDir()
	target := dir + "/releases/shared"
	if err := errors.Join(os.MkdirAll(dir+"/releases/1", 0o755), os.WriteFile(target, nil, 0o644), os.Symlink("releases/1", dir+"/current"),
		os.Symlink("../shared", dir+"/current/link")); err != nil {
		t.Fatal(err)
	}
	f := watchedFiles(dir + "/current/link")
	f.look()
	if err := os.WriteFile(target, []byte("new"), 0o644); err != nil || f.watch.quiet() {
		t.Errorf("expected a write to the link's target to be reported; error: %v", err)
	}
}

// TestFutureFileTimesAreNotChanges: a host without a battery may boot with a clock that is behind its
// files. They have not changed since any moment of that boot.
func TestFutureFileTimesAreNotChanges(t *testing.T) {
	dir := t.TempDir()
	if !NewFiles(dir).ChangedSince(time.Now().Add(-time.Hour)) {
		t.Error("a new directory has not changed in the last hour")
	}
	synctest.Test(t, func(t *testing.T) { // its clock begins in 2000
		if NewFiles(dir).ChangedSince(time.Now()) {
			t.Error("a directory from the future has changed")
		}
	})
}

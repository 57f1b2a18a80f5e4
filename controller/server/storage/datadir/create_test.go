package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOnlyRootCreatesParentsThatAServiceCanEnter(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	top := t.TempDir()
	if err := errors.Join(os.Chmod(top, 0o755), os.Mkdir(filepath.Join(top, "home"), 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"lib/volant/server", "home/state/server"} {
		lock, err := Lock(filepath.Join(top, dir))
		if err != nil {
			t.Fatal(err)
		}
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}

	parent := fs.FileMode(0o700)
	if os.Geteuid() == 0 {
		parent = 0o755
	}
	modes := map[string]fs.FileMode{"lib": parent, "lib/volant": parent, "lib/volant/server": 0o700, "home/state": 0o700, "home/state/server": 0o700}
	for dir, want := range modes {
		info, err := os.Stat(filepath.Join(top, dir))
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != want {
			t.Errorf("expected %s to have mode %o, got %o", dir, want, got)
		}
	}
}

package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// create creates a data directory, which only its owner can enter.
//
// Root may prepare it for a service, as by a restore. systemd then gives the directory to the
// service's user, but not its parents, so that user must be able to pass through them.
func create(dir string) error {
	if os.Geteuid() == 0 {
		if _, err := createParent(filepath.Dir(filepath.Clean(dir))); err != nil {
			return err
		}
	}
	return os.MkdirAll(dir, 0o700)
}

// createParent creates a directory and its missing parents, and returns its mode. Whatever the
// umask is, other users can enter them if they can enter the nearest directory that exists.
func createParent(dir string) (fs.FileMode, error) {
	info, err := os.Stat(dir)
	if err == nil {
		return info.Mode(), nil
	}
	if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return 0, err
	}

	above, err := createParent(filepath.Dir(dir))
	if err != nil {
		return 0, err
	}
	mode := fs.FileMode(0o700)
	if othersCanEnter := above&0o001 != 0; othersCanEnter {
		mode = 0o755
	}
	if err := os.MkdirAll(dir, mode); err != nil {
		return 0, err
	}
	return mode, os.Chmod(dir, mode)
}

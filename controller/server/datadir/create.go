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
// service's user, but not its parents, so everyone can pass through those that root creates outside
// its home directory.
func create(dir string) error {
	if os.Geteuid() == 0 && !isInHome(dir) {
		if err := createShared(filepath.Dir(filepath.Clean(dir))); err != nil {
			return err
		}
	}
	return os.MkdirAll(dir, 0o700)
}

func isInHome(dir string) bool {
	home, homeErr := os.UserHomeDir()
	absolute, absErr := filepath.Abs(dir)
	below, relErr := filepath.Rel(home, absolute)
	return errors.Join(homeErr, absErr, relErr) == nil && filepath.IsLocal(below)
}

// createShared creates a directory and its missing parents with mode 0755, whatever the umask is.
func createShared(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return err
	}
	if err := createShared(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.Chmod(dir, 0o755)
}

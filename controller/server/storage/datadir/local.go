package datadir

import (
	"fmt"
	"os"

	"volant/internal/platform"
)

// CheckLocal refuses a data directory on a file system whose locks and shared memory SQLite cannot
// rely on, such as a home directory on NFS.
func CheckLocal(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("opening the data directory: %w", err)
	}
	defer f.Close() //nolint:errcheck // only read
	if !platform.OnLocalFileSystem(int(f.Fd())) {
		return fmt.Errorf("%s is on a network or FUSE file system, where SQLite can corrupt its database; "+
			"move the directory to a local disk and name it with --dir, or use PostgreSQL", dir)
	}
	return nil
}

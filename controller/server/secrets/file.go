package secrets

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// credentials is systemd's directory for the credentials of services. systemd protects them with ACLs, which
// look like group permissions in the mode.
const credentials = "/run/credentials/"

// readPrivate reads a file that nobody else may read.
func readPrivate(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // does not block on a pipe
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // only read
	st, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case !st.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case st.Mode().Perm()&0o077 != 0 && !strings.HasPrefix(path, credentials):
		return nil, fmt.Errorf("%s is readable by other users; run chmod 600 %s", path, path)
	case st.Mode().Perm()&0o100 != 0:
		return nil, fmt.Errorf("%s is executable; configure it with command instead of file", path)
	}
	b, err := io.ReadAll(io.LimitReader(f, Max+1))
	if err == nil && len(b) > Max {
		err = errors.New(path + " is too large for a secret")
	}
	return b, err
}

func absolute(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

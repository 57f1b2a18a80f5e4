package secrets

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/controller/server/setup/settings"
)

// credentials is systemd's directory for the credentials of services. systemd protects them with ACLs, which
// look like group permissions in the mode.
const credentials = "/run/credentials/"

// readPrivate reads a file that nobody else may read.
func readPrivate(path string, set *settings.Settings) ([]byte, error) {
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
	case !isPrivate(f, st, set):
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

// isPrivate reports whether only root and the server's user can read an open file.
func isPrivate(f *os.File, info fs.FileInfo, set *settings.Settings) bool {
	if info.Mode().Perm()&0o077 == 0 || strings.HasPrefix(f.Name(), credentials) {
		return true
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	path, err := filepath.EvalSymlinks(f.Name())
	if !ok || err != nil {
		return false
	}
	forEveryone := info.Mode().Perm()&0o007 != 0
	if !inSecretVolume(f, path, st) {
		return !forEveryone && hasFSGroup(path, st)
	}
	// The only other users in the server's container are those of projects.
	for _, project := range set.Current().Projects {
		if project.User != "" {
			return !forEveryone && !hasOtherMembers("/etc", st.Gid, st.Uid)
		}
	}
	return true
}

func absolute(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

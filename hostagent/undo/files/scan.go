package files

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/mounts"
)

// Bounds of a Scan. Data directories start near the root, so it goes breadth first.
const (
	maxScanDepth   = 5
	maxScanEntries = 300000
	maxScanListing = 5000 // entries of one directory
)

// unscanned are directories without lasting data of users or services.
var unscanned = []string{
	"/dev", "/proc", "/run", "/sys", "/tmp", "/var/tmp", "/usr/bin", "/usr/include", "/usr/lib", "/usr/sbin", "/usr/share", "/usr/src",
	"/var/cache/apt", "/var/cache/debconf", "/var/lib/apt", "/var/lib/containerd", "/var/lib/containers", "/var/lib/docker", "/var/lib/dpkg",
	"/var/lib/machines", "/var/lib/sudo", "/var/db/sudo", "/var/lib/volant-agent", "/var/lib/volant-lockout", "/var/log/journal",
}

// Found is a file that Scan found.
type Found struct {
	Path     string
	UID, GID uint32
	Dir      bool
	Born     time.Time // zero if the file system does not say
}

// Scan calls visit for the files near the root of the local file systems, parents first. visit says whether to enter a directory.
func Scan(ctx context.Context, visit func(Found) bool) {
	remote, left := mounts.Current(), maxScanEntries
	dirs := []string{"/"}
	for range maxScanDepth {
		var next []string
		for _, dir := range dirs {
			for _, name := range entriesOf(dir) {
				left--
				if left < 0 || ctx.Err() != nil {
					return
				}
				path := filepath.Join(dir, name)
				if slices.Contains(unscanned, path) || slices.Contains(remote, path) {
					continue
				}
				if f, err := Find(path); err == nil && visit(f) && f.Dir {
					next = append(next, path)
				}
			}
		}
		dirs = next
	}
}

func entriesOf(dir string) []string {
	d, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil
	}
	defer d.Close()                            //nolint:errcheck // only read
	names, _ := d.Readdirnames(maxScanListing) // an empty directory ends with an error
	slices.Sort(names)
	return names
}

// Find returns what Scan would for one path.
func Find(path string) (Found, error) {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW|unix.AT_NO_AUTOMOUNT, unix.STATX_BASIC_STATS|unix.STATX_BTIME, &st)
	if err != nil { // statx needs Linux 4.11
		var old unix.Stat_t
		err = unix.Lstat(path, &old)
		return Found{Path: path, UID: old.Uid, GID: old.Gid, Dir: old.Mode&unix.S_IFMT == unix.S_IFDIR}, err
	}
	f := Found{Path: path, UID: st.Uid, GID: st.Gid, Dir: st.Mode&unix.S_IFMT == unix.S_IFDIR}
	if st.Mask&unix.STATX_BTIME != 0 {
		f.Born = time.Unix(st.Btime.Sec, int64(st.Btime.Nsec))
	}
	return f, nil
}

package files

import (
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// unscanned are directories without lasting data of users or services.
var unscanned = []string{
	"/dev", "/proc", "/run", "/sys", "/tmp", "/var/tmp", "/usr/bin", "/usr/include", "/usr/lib", "/usr/sbin", "/usr/share", "/usr/src",
	"/var/cache/apt", "/var/cache/debconf", "/var/lib/apt", "/var/lib/containerd", "/var/lib/containers", "/var/lib/docker", "/var/lib/dpkg",
	"/var/lib/machines", "/var/lib/sudo", "/var/db/sudo", "/var/lib/volant-agent", "/var/lib/volant-lockout", "/var/log/journal",
}

// Unscanned reports whether a search of the host leaves out a directory.
func Unscanned(dir string) bool { return slices.Contains(unscanned, dir) }

// Found is the owner and age of a file.
type Found struct {
	Path     string
	UID, GID uint32
	Dir      bool
	Born     time.Time // zero if the file system does not say
}

// Find examines a file. A final link is not followed.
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

package hostenv

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
)

const (
	maxVersions = 4096     // paths whose content is remembered
	maxContent  = 64 << 10 // a larger file is known by its ID alone
)

// version is the content that a file was last seen with.
type version struct {
	first, last fileid.ID // when it was first and last seen
	sum         [sha256.Size]byte
}

// NewContents is NewFiles for small files whose times and inodes do not matter. Rewriting
// one with the same content, owner and permissions, as pam_limits always does, is not a change.
func NewContents(paths ...string) *Files {
	f := NewFiles(paths...)
	f.versions = map[string]version{}
	return f
}

// firstID returns the ID that the file had when its current content was first seen.
func (f *Files) firstID(path string, id fileid.ID) fileid.ID {
	v := f.versions[path]
	if v.last == id {
		return v.first
	}
	v.last = id.Key()
	sum, ok := contentSum(path, id)
	if !ok || sum != v.sum {
		v.first, v.sum = id, sum
	}
	if len(f.versions) >= maxVersions {
		clear(f.versions)
	}
	f.versions[path] = v
	return v.first
}

// contentSum digests the permissions of a file, and its content or the names in it. It fails
// if the file is unreadable, large or special, or does not have that ID anymore.
func contentSum(path string, id fileid.ID) (sum [sha256.Size]byte, ok bool) {
	info, err := os.Stat(path)
	if err != nil || info.Size() > maxContent || !info.Mode().IsRegular() && !info.IsDir() {
		return sum, false
	}
	st, isUnix := info.Sys().(*syscall.Stat_t)
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) //nolint:gosec // a watched file
	if err != nil {
		return sum, false
	}
	defer func() { _ = file.Close() }()
	var names []string
	var text []byte
	if info.IsDir() {
		names, err = file.Readdirnames(-1)
		slices.Sort(names)
	} else {
		text, err = io.ReadAll(io.LimitReader(file, maxContent))
	}
	if err != nil || !isUnix {
		return sum, false
	}
	state := fmt.Appendf(nil, "%d %d %d %q", st.Mode, st.Uid, st.Gid, names)
	for _, name := range []string{"security.selinux", "system.posix_acl_access"} {
		var value [1024]byte
		n, err := unix.Getxattr(path, name, value[:])
		if n > len(value) || err == unix.ERANGE {
			return sum, false
		}
		state = fmt.Appendf(state, " %q", value[:max(n, 0)])
	}
	if fileid.Stat(path) != id {
		return sum, false
	}
	return sha256.Sum256(append(state, text...)), true
}

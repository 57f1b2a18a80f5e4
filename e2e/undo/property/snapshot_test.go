package property

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// snapshot maps each path of a tree to its type, mode, owner, content, flags, extended attributes
// and first hard link. It shares no code with the agent.
type snapshot map[string]string

func takeSnapshot(t *testing.T, root string) snapshot {
	t.Helper()
	s, first := snapshot{}, map[uint64]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		var st unix.Stat_t
		if err == nil {
			err = unix.Lstat(path, &st)
		}
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(path, root)
		line := fmt.Sprintf("%o %d:%d", st.Mode, st.Uid, st.Gid)
		switch {
		case d.Type().IsRegular():
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			line += fmt.Sprintf(" %.60q %.6x flags=%x", b, sha256.Sum256(b), inodeFlags(path, 0))
		case d.Type() == fs.ModeSymlink:
			target, _ := os.Readlink(path)
			line += " -> " + target
		}
		s[name] = line + xattrs(path)
		if other, ok := first[st.Ino]; ok {
			s[name] += " hard link of " + other
		} else {
			first[st.Ino] = name
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func xattrs(path string) string {
	b := make([]byte, 4096)
	n, _ := unix.Llistxattr(path, b)
	var list []string
	for _, name := range strings.FieldsFunc(string(b[:max(n, 0)]), func(r rune) bool { return r == 0 }) {
		n, _ := unix.Lgetxattr(path, name, b)
		list = append(list, fmt.Sprintf(" %s=%x", name, b[:max(n, 0)]))
	}
	slices.Sort(list)
	return strings.Join(list, "")
}

// Inode flags that the plays set.
const (
	immutable = 0x10
	noDump    = 0x40
)

// inodeFlags returns the flags that the plays set on a regular file, and then clears those of drop.
func inodeFlags(path string, drop uint32) uint32 {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd) //nolint:errcheck // only read
	flags, _ := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if flags&drop != 0 {
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags&^drop))
	}
	return flags & (immutable | noDump)
}

// removeTree also removes immutable files.
func removeTree(root string) error {
	_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
		inodeFlags(path, immutable)
		return nil
	})
	return os.RemoveAll(root)
}

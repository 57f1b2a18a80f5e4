package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// handle holds a file of any type without opening it. What is done through it cannot reach
// another file, whatever its name leads to by then.
type handle struct {
	fd int
	st unix.Stat_t // when it was taken
}

// hold takes a handle of name in the directory dir. A final link is not followed.
func hold(dir int, name string) (*handle, error) {
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	h := &handle{fd: fd}
	if err := unix.Fstat(fd, &h.st); err != nil {
		h.close()
		return nil, err
	}
	return h, nil
}

// holdDir takes a handle of the directory at an absolute path that has no links. It returns
// ENOTDIR if it meets one.
func holdDir(path string) (*handle, error) {
	h, err := hold(unix.AT_FDCWD, "/")
	for part := range strings.SplitSeq(path, "/") {
		if err != nil || part == "" {
			continue
		}
		above := h
		h, err = hold(above.fd, part)
		above.close()
		if err == nil && h.kind() != unix.S_IFDIR {
			h.close()
			return nil, unix.ENOTDIR
		}
	}
	return h, err
}

func (h *handle) close()       { _ = unix.Close(h.fd) }
func (h *handle) kind() uint32 { return h.st.Mode & unix.S_IFMT }
func (h *handle) path() string { return "/proc/self/fd/" + strconv.Itoa(h.fd) }

// descriptor is an open file. An os.File would take three more system calls.
type descriptor int

func (d descriptor) close() { _ = unix.Close(int(d)) }

func (d descriptor) Read(b []byte) (int, error) {
	n, err := unix.Read(int(d), b)
	for errors.Is(err, unix.EINTR) {
		n, err = unix.Read(int(d), b)
	}
	if n == 0 && err == nil {
		err = io.EOF
	}
	return max(n, 0), err
}

// open is openDescriptor for callers that need an os.File.
func (h *handle) open(flags int) (*os.File, error) {
	d, err := h.openDescriptor(flags)
	if err != nil {
		return nil, err
	}
	_ = unix.SetNonblock(int(d), false) // keeps it out of the runtime's poller
	return os.NewFile(uintptr(d), "the file"), nil
}

// openDescriptor opens a regular file or directory, if possible without changing its access time.
func (h *handle) openDescriptor(flags int) (descriptor, error) {
	if h.kind() != unix.S_IFREG && h.kind() != unix.S_IFDIR {
		return -1, unix.EINVAL
	}
	flags |= unix.O_NONBLOCK | unix.O_CLOEXEC
	fd, err := unix.Open(h.path(), flags|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) {
		fd, err = unix.Open(h.path(), flags, 0)
	}
	return descriptor(fd), err
}

// status returns what stat said of the file.
//
//nolint:unconvert // the types depend on the architecture
func (h *handle) status() *file {
	f := &file{node{Mode: h.st.Mode, UID: h.st.Uid, GID: h.st.Gid}, extra{Inode: h.st.Ino, Links: uint64(h.st.Nlink)}}
	f.Atime[0], f.Atime[1] = h.st.Atim.Unix()
	f.Mtime[0], f.Mtime[1] = h.st.Mtim.Unix()
	f.Ctime[0], f.Ctime[1] = h.st.Ctim.Unix()
	switch h.kind() {
	case unix.S_IFREG:
		f.Size = h.st.Size
	case unix.S_IFCHR, unix.S_IFBLK:
		f.Device = uint64(h.st.Rdev)
	}
	return f
}

// sized calls a system call that reports the size of its result when it is given no buffer.
func sized(call func([]byte) (int, error)) ([]byte, error) {
	n, err := call(nil)
	if err != nil || n == 0 {
		return []byte{}, err
	}
	b := make([]byte, n)
	if n, err = call(b); err != nil {
		return nil, err
	}
	return b[:n], nil
}

// xattrs returns the extended attributes that the user can read, except those that the kernel computes.
func (h *handle) xattrs() (list []xattr, err error) {
	names, err := sized(func(b []byte) (int, error) { return unix.Listxattr(h.path(), b) })
	if err != nil && !errors.Is(err, unix.ENOTSUP) {
		return nil, fmt.Errorf("listing extended attributes: %w", err)
	}
	for name := range strings.SplitSeq(string(names), "\x00") {
		if name == "" || name == "security.ima" || name == "security.evm" {
			continue
		}
		v, err := sized(func(b []byte) (int, error) { return unix.Getxattr(h.path(), name, b) })
		if err == nil {
			list = append(list, xattr{Name: []byte(name), Value: v})
		} else if !errors.Is(err, unix.ENODATA) && !errors.Is(err, unix.EACCES) && !errors.Is(err, unix.ENOTSUP) {
			return nil, fmt.Errorf("reading the extended attribute %q: %w", name, err)
		}
	}
	slices.SortFunc(list, func(a, b xattr) int { return bytes.Compare(a.Name, b.Name) })
	return list, nil
}

// setXattrs makes want the extended attributes. A security label that want lacks stays.
func (h *handle) setXattrs(want []xattr) error {
	have, err := h.xattrs()
	if err != nil {
		return err
	}
	left := map[string][]byte{}
	for _, x := range have {
		left[string(x.Name)] = x.Value
	}
	for _, x := range want {
		name := string(x.Name)
		if v, ok := left[name]; !ok || !bytes.Equal(v, x.Value) {
			if err := h.asOwner(func() error { return unix.Setxattr(h.path(), name, x.Value, 0) }); err != nil {
				return fmt.Errorf("setting the extended attribute %q: %w", name, err)
			}
		}
		delete(left, name)
	}
	delete(left, "security.selinux")
	for name := range left {
		if err := h.asOwner(func() error { return unix.Removexattr(h.path(), name) }); err != nil {
			return fmt.Errorf("removing the extended attribute %q: %w", name, err)
		}
	}
	return nil
}

// asOwner calls write. If the mode denies it to the file's owner, it is granted for a second call.
func (h *handle) asOwner(write func() error) error {
	err := write()
	var st unix.Stat_t
	if !errors.Is(err, unix.EACCES) || unix.Fstat(h.fd, &st) != nil || st.Mode&0o200 != 0 || unix.Chmod(h.path(), st.Mode&0o7777|0o200) != nil {
		return err
	}
	return errors.Join(write(), unix.Chmod(h.path(), st.Mode&0o7777))
}

// Inode flags, as chattr sets them.
const (
	lockFlags     = 0x10 | 0x20 // immutable and append only
	settableFlags = lockFlags | 0x1 | 0x2 | 0x4 | 0x8 | 0x40 | 0x80 | 0x400 | 0x4000 | 0x8000 | 0x10000 | 0x20000 | 0x800000 | 0x2000000 | 0x20000000
)

// flagLetters returns the flags as lsattr shows them.
func flagLetters(flags uint32) (s string) {
	const letters = "sucSiadA--m---jtDT-----C-x---P" // by bit
	for bit, letter := range letters {
		if flags&(1<<bit) != 0 {
			s += string(letter)
		}
	}
	return s
}

// flags returns the inode flags, or 0 if the file has none that the user can read.
func (h *handle) flags() uint32 {
	d, err := h.openDescriptor(unix.O_RDONLY)
	if err != nil {
		return 0
	}
	defer d.close()
	return d.flags()
}

func (d descriptor) flags() uint32 {
	flags, _ := unix.IoctlGetUint32(int(d), unix.FS_IOC_GETFLAGS)
	return flags
}

// setFlags makes want the settable inode flags.
func (h *handle) setFlags(want uint32) error {
	have := h.flags()
	if have&settableFlags == want {
		return nil
	}
	d, err := h.openDescriptor(unix.O_RDONLY)
	if err == nil {
		defer d.close()
		err = unix.IoctlSetPointerInt(int(d), unix.FS_IOC_SETFLAGS, int(have&^settableFlags|want))
	}
	if err != nil {
		return fmt.Errorf("setting the attributes %q: %w", flagLetters(want), err)
	}
	return nil
}

// apply gives the file the metadata of want, except lockFlags. The order matters: chown clears
// setuid bits and capabilities, and an ACL changes the mode.
func (h *handle) apply(want *file) error {
	var st unix.Stat_t
	if err := unix.Fstat(h.fd, &st); err != nil {
		return err
	}
	if st.Uid != want.UID || st.Gid != want.GID {
		if err := unix.Fchownat(h.fd, "", int(want.UID), int(want.GID), unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return fmt.Errorf("setting the owner: %w", err)
		}
	}
	if err := h.setXattrs(want.Xattrs); err != nil {
		return err
	}
	if err := h.setFlags(want.Flags &^ lockFlags); err != nil {
		return err
	}
	if unix.Fstat(h.fd, &st) != nil || st.Mode != want.Mode && h.kind() != unix.S_IFLNK {
		if err := unix.Chmod(h.path(), want.Mode&0o7777); err != nil {
			return fmt.Errorf("setting the mode: %w", err)
		}
		if unix.Fstat(h.fd, &st) == nil && st.Mode != want.Mode { // the kernel drops setgid for other groups
			return fmt.Errorf("setting the mode: got %04o, want %04o", st.Mode&0o7777, want.Mode&0o7777)
		}
	}
	if want.Mtime != [2]int64{} {
		// Times are not part of the state, and only the owner may set them.
		_ = unix.UtimesNano(h.path(), []unix.Timespec{timespec(want.Atime), timespec(want.Mtime)})
	}
	return nil
}

func timespec(t [2]int64) unix.Timespec {
	ts, err := unix.TimeToTimespec(time.Unix(t[0], t[1]))
	if err != nil {
		return unix.Timespec{Nsec: unix.UTIME_OMIT}
	}
	return ts
}

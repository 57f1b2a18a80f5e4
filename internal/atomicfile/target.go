package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// target is the file that a path leads to.
type target struct {
	path string      // without symbolic links
	info fs.FileInfo // nil where there is no file yet
	fd   int         // the open file of this process that path stands for, else -1
}

// maxLinks is how many symbolic links one path may lead through, as in Linux.
const maxLinks = 40

// find follows the symbolic links of a path. The last of them may lead to a
// file that is not there yet.
func find(path string) (*target, error) {
	switch {
	case path == "":
		return nil, syscall.ENOENT
	case strings.HasSuffix(path, "/"):
		return nil, syscall.EISDIR
	}
	open, _ := filepath.EvalSymlinks(platform.OpenFiles)
	for range maxLinks {
		dir, err := filepath.EvalSymlinks(filepath.Dir(path))
		if err != nil {
			return nil, err
		}
		path = filepath.Join(dir, filepath.Base(path))
		if dir == open {
			if fd, err := strconv.Atoi(filepath.Base(path)); err == nil && fd >= 0 {
				return &target{path: path, fd: fd}, nil
			}
		}
		link, err := os.Readlink(path)
		if err != nil { // no link
			return look(path)
		}
		if !filepath.IsAbs(link) {
			link = filepath.Join(dir, link)
		}
		path = link
	}
	return nil, syscall.ELOOP
}

func look(path string) (*target, error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &target{path: path, fd: -1}, nil
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, syscall.EISDIR
	}
	return &target{path: path, info: info, fd: -1}, nil
}

// special tells whether the target is to be written to and never replaced.
func (t *target) special() bool {
	return t.fd >= 0 || t.info != nil && !t.info.Mode().IsRegular()
}

// open opens the target; flag is used for a regular file.
func (t *target) open(flag int, mode fs.FileMode) (*os.File, error) {
	switch {
	case t.fd >= 0:
		// Opening /dev/stdout once more would write from the beginning of the file
		// that standard output goes to, and fails where it is a socket.
		if err := inherited(t.fd); err != nil {
			return nil, err
		}
		fd, err := unix.FcntlInt(uintptr(t.fd), unix.F_DUPFD_CLOEXEC, 3)
		if err != nil {
			return nil, err
		}
		return os.NewFile(uintptr(fd), t.path), nil
	case t.special():
		return os.OpenFile(t.path, os.O_WRONLY|syscall.O_NOCTTY, 0)
	}
	return os.OpenFile(t.path, os.O_WRONLY|os.O_CREATE|flag, mode)
}

// inherited refuses a descriptor that this process did not inherit. Those that it opened
// itself are closed when it runs a program.
func inherited(fd int) error {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	if err == nil && fd > 2 && flags&unix.FD_CLOEXEC != 0 {
		return syscall.EBADF
	}
	return err
}

// shared reports whether replacing the file would lose its hard links or its access list.
func (t *target) shared() bool {
	if st, ok := t.info.Sys().(*syscall.Stat_t); ok && st.Nlink > 1 {
		return true
	}
	_, err := unix.Lgetxattr(t.path, "system.posix_acl_access", nil)
	return err == nil
}

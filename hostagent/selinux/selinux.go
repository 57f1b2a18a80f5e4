// Package selinux reads and writes the SELinux labels of files, and finds their default labels
// with the same result as the host's libselinux.
package selinux

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	mountPoint = "/sys/fs/selinux"
	attribute  = "security.selinux"
	maxLabel   = 64 << 10 // the kernel's limit for an extended attribute

	// ConfigDir holds the file config and the installed policies.
	ConfigDir = "/etc/selinux"
)

func exists(path string) bool { return unix.Access(path, unix.F_OK) == nil }

// Enabled reports whether SELinux is enforcing or permissive. Containers, where selinuxfs is
// missing or read-only, count as disabled.
func Enabled() bool {
	var fs unix.Statfs_t
	return unix.Statfs(mountPoint, &fs) == nil && uint32(fs.Type) == unix.SELINUX_MAGIC && //nolint:gosec // the magic has 32 bits
		fs.Flags&unix.ST_RDONLY == 0 && exists(ConfigDir+"/config")
}

// Unsupported returns the reason why programs that use libselinux may see other labels than this
// package does, or an empty string.
func Unsupported() string {
	switch {
	case exists("/var/run/setrans/.setrans-unix"):
		return "mcstrans translates SELinux labels"
	case !libraryInstalled():
		return "libselinux is not in a standard directory"
	}
	return ""
}

// library is where libselinux was last found.
var library atomic.Pointer[string]

func libraryInstalled() bool {
	if last := library.Load(); last != nil && exists(*last) {
		return true
	}
	for _, dir := range []string{"/lib64", "/usr/lib64", "/lib", "/usr/lib", "/lib/*-linux-*", "/usr/lib/*-linux-*"} {
		if found, _ := filepath.Glob(dir + "/libselinux.so.1"); len(found) > 0 {
			library.Store(&found[0])
			return true
		}
	}
	return false
}

// Label returns the label of a file. It does not follow a symbolic link.
func Label(path string) (string, error) {
	buf := make([]byte, 256)
	n, err := unix.Lgetxattr(path, attribute, buf)
	if errors.Is(err, unix.ERANGE) {
		buf = make([]byte, maxLabel)
		n, err = unix.Lgetxattr(path, attribute, buf)
	}
	if err != nil {
		return "", err
	}
	if n == 0 {
		return "", unix.ENOTSUP
	}
	return unix.ByteSliceToString(buf[:n]), nil
}

// SetLabel sets the label of a file. It does not follow a symbolic link.
func SetLabel(path, label string) error {
	err := unix.Lsetxattr(path, attribute, append([]byte(label), 0), 0)
	if errors.Is(err, unix.ENOTSUP) {
		if current, _ := Label(path); current == label {
			return nil
		}
	}
	return err
}

// NewFileLabel returns the label that a new file in dir would get. It leaves no trace there.
func NewFileLabel(dir string) (string, error) {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return "", err
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	buf := make([]byte, maxLabel)
	n, err := unix.Fgetxattr(fd, attribute, buf)
	if err != nil {
		return "", err
	}
	return unix.ByteSliceToString(buf[:n]), nil
}

// Canonical returns a label as the kernel spells it, with aliases resolved. The result is empty
// if the loaded policy rejects the label.
func Canonical(label string) string {
	fd, err := unix.Open(mountPoint+"/context", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd) //nolint:errcheck // nothing is stored
	if _, err := unix.Write(fd, append([]byte(label), 0)); err != nil {
		return ""
	}
	buf := make([]byte, unix.Getpagesize())
	n, err := unix.Read(fd, buf)
	if err != nil {
		return ""
	}
	return unix.ByteSliceToString(buf[:n])
}

const askScript = `import ctypes, os, sys
lib = ctypes.CDLL("libselinux.so.1")
for path in sys.argv[1:]:
    label = ctypes.c_char_p()
    print("" if lib.matchpathcon(os.fsencode(path), 0, ctypes.byref(label)) else label.value.decode())
`

// AskLibrary returns the default label of each path from libselinux itself, which a Python
// interpreter loads in the directory dir. A label is empty if there is no default. Without an
// interpreter, it uses one of the system's.
func AskLibrary(interpreter, dir string, paths ...string) ([]string, error) {
	for _, pattern := range []string{"/usr/bin/python3", "/usr/libexec/platform-python", "/usr/bin/python3.*[0-9]", "/usr/local/bin/python3"} {
		if found, _ := filepath.Glob(pattern); interpreter == "" && len(found) > 0 {
			interpreter = found[0]
		}
	}
	argv := strings.Fields(interpreter)
	if len(argv) == 0 {
		return nil, errors.New("there is no Python interpreter to query libselinux")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], slices.Concat(argv[1:], []string{"-I", "-S", "-c", askScript}, paths)...) //nolint:gosec // the task's interpreter
	cmd.Dir = dir
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("querying libselinux with %s: %w", interpreter, err)
	}
	labels := strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	if len(labels) != len(paths) {
		return nil, fmt.Errorf("querying libselinux with %s: expected %d lines, got %d", interpreter, len(paths), len(labels))
	}
	return labels, nil
}

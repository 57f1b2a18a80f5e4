package files

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Resolve returns the name under which the changes of a file are kept: the absolute path with
// the links in its directory resolved. A final link is not followed, and the file and its
// directories need not exist.
func Resolve(path string) string {
	if !filepath.IsAbs(path) {
		wd, _ := os.Getwd()
		path = wd + "/" + path // filepath.Abs would drop "link/.."
	}
	dir, base := filepath.Split(strings.TrimRight(path, "/"))
	if dir == "" {
		return "/"
	}
	return filepath.Join(resolveDir(dir), base)
}

func resolveDir(dir string) string {
	if fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err == nil {
		h := handle{fd: fd}
		defer h.close()
		if resolved, err := os.Readlink(h.path()); err == nil {
			return resolved
		}
	}
	return Resolve(dir)
}

// Walk lists path and everything below it, parents first. It follows no link, and lists a mount
// point below path without its entries. A path that does not exist has no entries. complete is
// false if there are more than limit entries, or a directory cannot be read.
func Walk(path string, limit int) (paths []string, complete bool) {
	var top unix.Stat_t
	if err := unix.Lstat(path, &top); err != nil {
		return nil, absent(err)
	}
	complete = true
	var visit func(dir int, name, path string)
	visit = func(dir int, name, path string) {
		if len(paths) >= limit {
			complete = false
			return
		}
		paths = append(paths, path)
		const flags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_NOFOLLOW | unix.O_CLOEXEC
		fd, err := unix.Openat(dir, name, flags|unix.O_NOATIME, 0)
		if errors.Is(err, unix.EPERM) { // it belongs to another user
			fd, err = unix.Openat(dir, name, flags, 0)
		}
		if err != nil {
			complete = complete && (absent(err) || err == unix.ELOOP) //nolint:errorlint // from the system call
			return
		}
		d := os.NewFile(uintptr(fd), path)
		defer d.Close() //nolint:errcheck // only read
		var st unix.Stat_t
		if unix.Fstat(fd, &st) == nil && st.Dev != top.Dev {
			return
		}
		names, err := d.Readdirnames(-1)
		complete = complete && err == nil
		slices.Sort(names)
		for _, name := range names {
			visit(fd, name, filepath.Join(path, name))
		}
	}
	visit(unix.AT_FDCWD, path, path)
	return paths, complete
}

package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// Fill calls write to produce the file at path, for content that does not fit in memory. A regular
// file is created anew with exactly this mode, and gets its name only when it is completely on the
// disk. An error of write is returned unchanged.
func Fill(path string, mode fs.FileMode, write func(io.Writer) error) (err error) {
	t, err := find(path)
	if err != nil {
		return named(path, err)
	}
	if t.special() {
		f, err := t.open(0, 0)
		if err != nil {
			return named(path, err)
		}
		return errors.Join(write(f), f.Close())
	}
	// A file without a name leaves nothing behind if the process is killed.
	name := ""
	f, err := platform.CreateUnnamed(filepath.Dir(t.path), mode)
	if _, noProc := os.Stat(platform.OpenFiles); err != nil || noProc != nil {
		_ = f.Close() // it is nil or unused
		if f, err = t.temporary(mode); err != nil {
			return named(path, err)
		}
		name = f.Name()
	}
	defer func() {
		if err = errors.Join(err, named(path, f.Close())); err != nil && name != "" {
			err = errors.Join(err, os.Remove(name))
		}
	}()
	if err := write(f); err != nil {
		return err
	}
	if err := errors.Join(f.Chmod(mode), f.Sync()); err != nil {
		return named(path, err)
	}
	if name == "" {
		link := t.temporaryName()
		if err := unix.Linkat(unix.AT_FDCWD, fmt.Sprint(platform.OpenFiles, "/", f.Fd()), unix.AT_FDCWD, link, unix.AT_SYMLINK_FOLLOW); err != nil {
			return named(path, err)
		}
		name = link
	}
	return named(path, refused(os.Rename(name, t.path)))
}

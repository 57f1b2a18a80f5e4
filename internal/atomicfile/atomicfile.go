// Package atomicfile writes the files that users name for output.
//
// A regular file is replaced in one step: readers see the old content or the
// new one, never a part, and a full disk leaves the old one. A file that is not
// regular (a device, a named pipe, /dev/stdout) is written to and never
// replaced. A symbolic link stays a link: the file it leads to is written.
package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// Options control how Write writes a regular file.
type Options struct {
	// Mode is the permissions of a new file, before the umask. An existing file keeps its mode,
	// owner, hard links and access list.
	Mode fs.FileMode
	// Anew makes a new file with exactly Mode, whatever the umask. Mode, owner and hard
	// links of an existing file are lost.
	Anew bool
	// Shred overwrites the old content on the disk.
	Shred bool
	// Sync returns only when the disk has the new content.
	Sync bool
}

// Write puts data into the file that path names.
func Write(path string, data []byte, opt Options) error {
	return WriteContent(path, Bytes(data), opt)
}

// Content is what a file is to have. WriteTo may be called several times, and writes Size bytes.
type Content interface {
	io.WriterTo
	Size() int64
}

// Bytes is Content in memory.
type Bytes []byte

// Size implements Content.
func (b Bytes) Size() int64 { return int64(len(b)) }

// WriteTo implements Content.
func (b Bytes) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(b)
	return int64(n), err
}

// WriteContent is Write for content that is made while it is written.
func WriteContent(path string, data Content, opt Options) error {
	return named(path, write(path, data, opt))
}

func write(path string, data Content, opt Options) error {
	t, err := find(path)
	switch {
	case err != nil:
		return err
	case t.special():
		f, err := t.open(0, 0)
		if err != nil {
			return err
		}
		_, err = data.WriteTo(f)
		return errors.Join(err, f.Close())
	}
	if t.info != nil && !opt.Anew {
		if err := unix.Access(t.path, unix.W_OK); err != nil {
			return err // a file that was made read-only stays as it is
		}
		if t.shared() {
			return t.overwrite(data, opt)
		}
	}
	err = t.replace(opt, func(w io.Writer) error {
		_, err := data.WriteTo(w)
		return err
	})
	if t.info != nil && errors.As(err, new(*cannotReplace)) {
		return t.overwrite(data, opt)
	}
	return err
}

// Stream is Write for content that does not fit in memory. A file that cannot be replaced is
// written in place, for which fill may be called a second time.
func Stream(path string, mode fs.FileMode, fill func(io.Writer) error) error {
	t, err := find(path)
	if err != nil {
		return named(path, err)
	}
	if !t.special() && (t.info == nil || unix.Access(t.path, unix.W_OK) == nil && !t.shared()) {
		err := t.replace(Options{Mode: mode}, fill)
		if !errors.As(err, new(*cannotReplace)) {
			return err
		}
	}
	f, err := Create(path, mode)
	if err != nil {
		return err
	}
	return errors.Join(fill(f), f.Close())
}

// Check reports why Write could not write path. It leaves nothing behind and opens no pipe, whose
// reader would then get an end of file.
func Check(path string) error { return named(path, check(path)) }

func check(path string) error {
	t, err := find(path)
	switch {
	case err != nil:
		return err
	case t.fd >= 0:
		return inherited(t.fd)
	case t.special():
		return unix.Access(t.path, unix.W_OK)
	}
	f, err := t.temporary(0o600)
	if err != nil {
		if t.info != nil && errors.As(err, new(*cannotReplace)) {
			return unix.Access(t.path, unix.W_OK)
		}
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// Special tells whether path names a file that is written to and never
// replaced, such as a pipe.
func Special(path string) bool {
	t, err := find(path)
	return err == nil && t.special()
}

// Descriptor is the number of the open file of this process that path stands for
// (1 for /dev/stdout), or -1.
func Descriptor(path string) int {
	if t, err := find(path); err == nil {
		return t.fd
	}
	return -1
}

// Create opens path to be written as a stream, from its beginning; mode is that
// of a new file, less the umask.
func Create(path string, mode fs.FileMode) (*os.File, error) { return stream(path, os.O_TRUNC, mode) }

// Append opens path to be written as a stream, after what is there.
func Append(path string, mode fs.FileMode) (*os.File, error) { return stream(path, os.O_APPEND, mode) }

func stream(path string, flag int, mode fs.FileMode) (*os.File, error) {
	t, err := find(path)
	if err != nil {
		return nil, named(path, err)
	}
	f, err := t.open(flag, mode)
	return f, named(path, err)
}

// named returns err as an error for the path that the user gave.
func named(path string, err error) error {
	if err == nil {
		return nil
	}
	op := "write"
	if in, ok := errors.AsType[*fs.PathError](err); ok {
		op, err = in.Op, in.Err
	}
	if link, ok := errors.AsType[*os.LinkError](err); ok {
		op, err = link.Op, link.Err
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}

// cannotReplace means that the target cannot be replaced by another file. It may still be writable in place.
type cannotReplace struct{ err error }

func (e *cannotReplace) Error() string { return e.err.Error() }
func (e *cannotReplace) Unwrap() error { return e.err }

// refused wraps the errors of a directory that may not be changed and of a file
// that something is mounted on, as in containers.
func refused(err error) error {
	for _, no := range []syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.EBUSY, syscall.EXDEV} {
		if errors.Is(err, no) {
			return &cannotReplace{err}
		}
	}
	return err
}

// temporary makes a file next to the target. Its name begins with a dot, and
// neither inventories nor node_exporter read it.
func (t *target) temporary(mode fs.FileMode) (*os.File, error) {
	for {
		f, err := os.OpenFile(t.temporaryName(), os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
		if !errors.Is(err, fs.ErrExist) {
			return f, refused(err)
		}
	}
}

func (t *target) temporaryName() string {
	return filepath.Join(filepath.Dir(t.path), fmt.Sprintf(".volant-%016x", rand.Uint64()))
}

// replace writes a new file and gives it the target's name.
func (t *target) replace(opt Options, fill func(io.Writer) error) (err error) {
	mode := opt.Mode
	if t.info != nil {
		mode = 0o600 // until it has the owner of the file that was there
	}
	f, err := t.temporary(mode)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = f.Close()
			_ = os.Remove(f.Name())
		}
	}()
	switch {
	case opt.Anew:
		err = f.Chmod(opt.Mode)
	case t.info != nil:
		err = t.inherit(f)
	}
	if err != nil {
		return err
	}
	if err = fill(f); err != nil {
		return err
	}
	if opt.Sync {
		if err = f.Sync(); err != nil {
			return err
		}
	}
	var old *os.File
	if opt.Shred && t.info != nil {
		if old, err = os.OpenFile(t.path, os.O_WRONLY|syscall.O_NOFOLLOW, 0); err == nil {
			defer func() { _ = old.Close() }()
		}
	}
	if err = os.Rename(f.Name(), t.path); err != nil {
		return refused(err)
	}
	if old != nil {
		Shred(old) // only now: until here it was the one good copy
	}
	return f.Close()
}

// inherit gives f the owner and the mode of the target.
func (t *target) inherit(f *os.File) error {
	now, err := f.Stat()
	if err != nil {
		return err
	}
	was, is := t.info.Sys().(*syscall.Stat_t), now.Sys().(*syscall.Stat_t)
	if was.Uid != is.Uid || was.Gid != is.Gid {
		if err := f.Chown(int(was.Uid), int(was.Gid)); err != nil {
			return refused(err)
		}
	}
	return f.Chmod(t.info.Mode())
}

// overwrite writes data into the existing file.
func (t *target) overwrite(data Content, opt Options) error {
	f, err := os.OpenFile(t.path, os.O_WRONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if opt.Anew && t.info.Mode().Perm() != opt.Mode {
		if err := f.Chmod(opt.Mode); err != nil && t.info.Mode()&^opt.Mode&0o077 != 0 {
			return err // others could read what only the owner may
		}
	}
	// Space is reserved first, so that a full disk leaves the old content.
	if err := platform.Allocate(f, 0, max(1, data.Size())); errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return err
	} else if size := t.info.Size(); err != nil && size < data.Size() { // without reservations, the file grows first
		if _, err := data.WriteTo(&tailWriter{f: f, from: size}); err != nil {
			return errors.Join(err, f.Truncate(size))
		}
	}
	if _, err := data.WriteTo(f); err != nil {
		return errors.Join(err, f.Truncate(0)) // a part would mislead
	}
	if err := f.Truncate(data.Size()); err != nil {
		return err
	}
	if opt.Sync {
		return f.Sync()
	}
	return nil
}

// tailWriter writes only the part of a file from an offset on.
type tailWriter struct {
	f        *os.File
	from, at int64
}

// Write implements io.Writer.
func (w *tailWriter) Write(p []byte) (int, error) {
	skip := min(max(w.from-w.at, 0), int64(len(p)))
	n, err := w.f.WriteAt(p[skip:], w.at+skip)
	w.at += int64(len(p))
	return int(skip) + n, err
}

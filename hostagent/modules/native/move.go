package native

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/internal/py"
	"volant/internal/py/value"
)

// TemporaryCopy copies a file and its metadata into dir, for a rename.
func (c *Call) TemporaryCopy(from, dir string) (string, error) {
	if err := c.Act(resource.Scratch()); err != nil {
		return "", err
	}
	tmp, err := c.TempBeside(dir, "tmp", "")
	if err != nil {
		return "", err
	}
	_ = tmp.Close() // nothing was written
	if err := CopyContent(from, tmp.Name(), 0o600); err != nil {
		_ = os.Remove(tmp.Name())
		return "", err
	}
	if err := CopyStat(from, tmp.Name()); err != nil {
		_ = os.Remove(tmp.Name())
		return "", err
	}
	return tmp.Name(), nil
}

// CopyContent is shutil.copyfile.
func CopyContent(from, to string, mode os.FileMode) error {
	if st, err := os.Stat(from); err == nil && st.Mode()&os.ModeNamedPipe != 0 {
		return fmt.Errorf("`%s` is a named pipe", from)
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close() //nolint:errcheck // only read
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// CopyStat is shutil.copystat: times, extended attributes, mode.
func CopyStat(from, to string) error {
	var st syscall.Stat_t
	if err := syscall.Stat(from, &st); err != nil {
		return err
	}
	times := FileTimes(from, &st)
	if err := SetTimes(to, times.Atime, times.Mtime); err != nil {
		return err
	}
	if err := copyXattrs(from, to); err != nil {
		return err
	}
	return syscall.Chmod(to, st.Mode&0o7777)
}

func copyXattrs(from, to string) error {
	size, err := unix.Listxattr(from, nil)
	if err == nil && size > 0 {
		names := make([]byte, size)
		if size, err = unix.Listxattr(from, names); err == nil {
			return eachXattr(names[:size], from, to)
		}
	}
	switch err {
	case nil, unix.ENOTSUP, unix.ENODATA, unix.EINVAL:
		return nil
	}
	return err
}

func eachXattr(names []byte, from, to string) error {
	for start, i := 0, 0; i < len(names); i++ {
		if names[i] != 0 {
			continue
		}
		name := string(names[start:i])
		start = i + 1
		size, err := unix.Getxattr(from, name, nil)
		if err == nil {
			val := make([]byte, size)
			if size, err = unix.Getxattr(from, name, val); err == nil {
				err = unix.Setxattr(to, name, val[:size], 0)
			}
		}
		switch err {
		case nil, unix.EPERM, unix.ENOTSUP, unix.ENODATA, unix.EINVAL, unix.EACCES:
		default:
			return err
		}
	}
	return nil
}

func touchNow(path string) error {
	return syscall.UtimesNano(path, []syscall.Timespec{{Nsec: UtimeNow}, {Nsec: UtimeNow}})
}

// BackupLocal copies a file within its directory, to a name with a process ID and the time.
func (c *Call) BackupLocal(ctx context.Context, fn string) (string, error) {
	name, stamp := "", c.LocalNow().Format("2006-01-02@15:04:05~")
	for n := os.Getpid(); ; n++ { // every module is a process to ansible-core: no two write one file
		name = fmt.Sprintf("%s.%d.%s", fn, n, stamp)
		if _, err := os.Lstat(c.AbsPath(name)); err != nil {
			break
		}
	}
	from, to := c.AbsPath(fn), c.AbsPath(name)
	if err := c.Act(resource.Replace(to, Realpath(from))); err != nil {
		return "", err
	}
	err := CopyContent(from, to, 0o666)
	if err == nil {
		err = CopyStat(from, to)
	}
	var st, got syscall.Stat_t
	if err == nil {
		if err := c.copyLabel(fn, name); err != nil {
			return "", err
		}
		if err = syscall.Stat(from, &st); err == nil {
			err = syscall.Stat(to, &got)
		}
	}
	if err == nil && (st.Uid != got.Uid || st.Gid != got.Gid) {
		if err = syscall.Chown(to, int(st.Uid), int(st.Gid)); errors.Is(err, syscall.EPERM) {
			err = nil
		}
	}
	if err != nil {
		return "", Raise("Could not make backup of "+value.Repr(fn)+" to "+value.Repr(name)+".", AsOSError(err, fn, false).Error())
	}
	at, _ := c.FileAttributes(fn, false)
	if _, err := c.setAttributes(ctx, name, &at.Flags, true, nil); err != nil {
		return "", err
	}
	return name, nil
}

// copyLabel gives a file the SELinux label of another.
func (c *Call) copyLabel(from, to string) error {
	l, err := c.currentLabel(from)
	if err == nil {
		_, err = c.setLabel(to, l, false, nil)
	}
	return err
}

// Mover holds the options for replacing one file with another.
type Mover struct {
	*Call
	Unsafe bool // write in place if a rename is not possible
	// Raised converts an otherwise unhandled OSError into the module's error.
	Raised func(err error, path string) error
}

// AtomicMove renames from to dest. With keep, an existing dest passes on its owner, mode, label and
// attributes; a new file gets the mode that the umask allows, and the default label. shown is the name of the
// source in messages.
func (r *Mover) AtomicMove(from, shown, dest string, keep bool) error {
	if err := r.Act(resource.Replace(dest, from)); err != nil {
		return err
	}
	to := r.AbsPath(dest)
	var was *syscall.Stat_t
	there := Exists(to)
	labelOf := r.defaultLabel
	if there && keep {
		labelOf = r.currentLabel
	}
	want, err := labelOf(dest)
	if err != nil {
		return err
	}
	if there && keep {
		was = new(syscall.Stat_t)
		err := syscall.Stat(to, was)
		if err == nil {
			err = syscall.Chown(from, int(was.Uid), int(was.Gid))
		}
		if err == nil {
			err = CopyStat(to, from)
		}
		if err == nil {
			err = touchNow(from)
		}
		if err != nil && !errors.Is(err, syscall.EPERM) {
			return r.Raised(err, shown)
		}
	}
	if err := r.Act(resource.Scratch()); err != nil {
		return err
	}
	if err := syscall.Rename(from, to); err != nil {
		switch err {
		case syscall.EPERM, syscall.EXDEV, syscall.EACCES, syscall.ETXTBSY, syscall.EBUSY:
		default:
			return Raise("Could not replace "+value.Repr(dest)+" with "+value.Repr([]byte(shown))+".", LinkError(err, shown, dest))
		}
		if err := r.moveAcross(from, shown, dest, was, keep, want); err != nil {
			return err
		}
	}
	if !there {
		if err := r.newFile(to, dest); err != nil {
			return err
		}
	}
	_, err = r.setLabel(dest, want, false, nil)
	return err
}

// newFile gives a new file the attributes that creating it in place would have given it.
func (r *Mover) newFile(to, dest string) error {
	if err := syscall.Chmod(to, 0o666&^r.EffectiveUmask()); err != nil {
		return r.Raised(err, dest)
	}
	gid := os.Getegid()
	var dir syscall.Stat_t
	if err := syscall.Stat(filepath.Dir(to), &dir); err == nil && dir.Mode&syscall.S_ISGID != 0 {
		gid = int(dir.Gid)
	}
	_ = syscall.Chown(to, os.Geteuid(), gid) // best effort without root
	return nil
}

// moveAcross replaces dest by renaming a temporary file in the same directory.
func (r *Mover) moveAcross(from, shown, dest string, was *syscall.Stat_t, keep bool, want label) error {
	to := r.AbsPath(dest)
	unsafe := func() error {
		if err := r.Act(resource.Replace(Realpath(to), from)); err != nil {
			return err
		}
		if err := CopyContent(from, to, 0o666); err != nil {
			return Raise("Could not write data to file "+value.Repr(dest)+" from "+value.Repr([]byte(shown))+".", AsOSError(err, dest, false).Error())
		}
		return nil
	}
	tmp, err := r.TempBeside(filepath.Dir(to), ".ansible_tmp", filepath.Base(to))
	if err != nil {
		if r.Unsafe {
			return unsafe()
		}
		return Raise("The destination directory "+value.Repr(py.Dirname(dest))+" is not writable by the current user.", AsOSError(err, py.Dirname(dest), false).Error())
	}
	_ = tmp.Close()             // nothing was written
	defer os.Remove(tmp.Name()) //nolint:errcheck // already renamed unless there was an error
	err = syscall.Rename(from, tmp.Name())
	if err != nil {
		if err = CopyContent(from, tmp.Name(), 0o600); err == nil {
			var st syscall.Stat_t
			if keep { // shutil.copy: the mode; else copy2: everything
				if err = syscall.Stat(from, &st); err == nil {
					err = syscall.Chmod(tmp.Name(), st.Mode&0o7777)
				}
			} else {
				err = CopyStat(from, tmp.Name())
			}
			if err == nil {
				_ = os.Remove(from)
			}
		}
	}
	if err == nil {
		if _, err := r.setLabel(tmp.Name(), want, false, nil); err != nil {
			return err
		}
	}
	if err == nil && keep {
		err = r.keepOwner(tmp.Name(), was)
	}
	if err != nil {
		if r.Unsafe {
			return unsafe()
		}
		return Raise("Failed to replace "+value.Repr(dest)+" with "+value.Repr([]byte(shown))+".", AsOSError(err, shown, true).Error())
	}
	if err := r.Act(resource.Scratch()); err != nil {
		return err
	}
	if err := syscall.Rename(tmp.Name(), to); err != nil {
		if r.Unsafe && err == syscall.EBUSY {
			from = tmp.Name()
			return unsafe()
		}
		return Raise("Unable to make "+value.Repr([]byte(shown))+" into to "+value.Repr(dest)+", failed final rename from "+value.Repr(tmp.Name())+".",
			LinkError(err, tmp.Name(), dest))
	}
	return nil
}

func (r *Mover) keepOwner(tmp string, was *syscall.Stat_t) error {
	var st syscall.Stat_t
	err := syscall.Stat(tmp, &st)
	if err == nil && was != nil && (st.Uid != was.Uid || st.Gid != was.Gid) {
		err = syscall.Chown(tmp, int(was.Uid), int(was.Gid))
	}
	if err == nil {
		err = touchNow(tmp)
	}
	if errors.Is(err, syscall.EPERM) {
		return nil
	}
	return err
}

// UtimeNow is UTIME_NOW: the kernel's own clock, which needs no ownership.
const UtimeNow = (1 << 30) - 1

package undo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/filelock"
)

// Suffixes of the files of a run, after logName. All but the log, the journal and the content files
// are markers, which work while they are empty, so that a full disk can take them.
const (
	logSuffix        = ".log"
	contentSuffix    = ".content"    // see contentName
	armedSuffix      = ".armed"      // the host may have to undo the run by itself; it has the guard's ID
	rolloutSuffix    = ".rollout"    // a rollout may have to undo the run; it has wire.UndoScope.Rollout
	incompleteSuffix = ".incomplete" // a change is missing from the log
	dueSuffix        = ".due"        // restarts that an undo still has to make
	journalSuffix    = ".journal"    // see journal
	openSuffix       = ".open"       // an undo that has not ended needs the run's data
	expiredSuffix    = ".expired"    // the log was removed
)

// directory is an open, verified store. Its files are reached through the descriptor, so
// replacing the path has no effect. Its lock is held to append to a log or to remove one.
type directory struct {
	fd  int
	uid int
}

// Fd implements filelock.File.
func (d *directory) Fd() uintptr { return uintptr(d.fd) }

func (s *Store) openDir(create bool) (*directory, error) {
	d, err := openDirectory(s.path, s.uid, create)
	if err != nil {
		return nil, fmt.Errorf("opening the undo store %s: %w", s.path, err)
	}
	return d, nil
}

func openDirectory(path string, uid int, create bool) (*directory, error) {
	const flags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Open(path, flags, 0)
	if errors.Is(err, unix.ENOENT) && create {
		if err = unix.Mkdir(path, 0o700); err == nil || errors.Is(err, unix.EEXIST) {
			fd, err = unix.Open(path, flags, 0)
		}
	}
	if err != nil {
		return nil, err
	}
	d := &directory{fd: fd, uid: uid}
	if err = d.private(fd, unix.S_IFDIR, 0o700); err == nil {
		err = checkParents(path, uid)
	}
	if err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

// private verifies that only the store's user can have written a file, and resets its mode.
func (d *directory) private(fd int, kind, mode uint32) error {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	switch have := uint32(st.Mode); { //nolint:unconvert // the type depends on the system
	case have&unix.S_IFMT != kind:
		return errors.New("it has the wrong file type")
	case int(st.Uid) != d.uid:
		return errors.New("it belongs to another user")
	case have&0o022 != 0:
		return errors.New("it is writable by other users")
	case have&0o777 != mode:
		return unix.Fchmod(fd, mode)
	}
	return nil
}

// checkParents verifies that no other user owns a directory or link on the way to path. For root,
// none may be writable by others either. Other users need to undo a chmod of their home directory.
func checkParents(path string, uid int) error {
	resolved, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return err
	}
	for _, dir := range []string{filepath.Dir(path), resolved} {
		for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			st, err := os.Lstat(dir)
			if err != nil {
				return err
			}
			open := st.IsDir() && st.Mode()&0o022 != 0 && st.Mode()&fs.ModeSticky == 0
			if o := ownerOf(st); o != 0 && o != uid || uid == 0 && open {
				return fmt.Errorf("other users can replace entries of %s", dir)
			}
		}
		if resolved == filepath.Dir(path) {
			break
		}
	}
	return nil
}

func ownerOf(st fs.FileInfo) int {
	if sys, ok := st.Sys().(*syscall.Stat_t); ok {
		return int(sys.Uid)
	}
	return -1
}

func (d *directory) close() { _ = unix.Close(d.fd) }

func (d *directory) open(name string, flags int) (*os.File, error) {
	fd, err := unix.Openat(d.fd, name, flags|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0o600)
	if err == nil {
		if err = d.private(fd, unix.S_IFREG, 0o600); err == nil {
			return os.NewFile(uintptr(fd), name), nil
		}
		_ = unix.Close(fd)
	}
	return nil, fmt.Errorf("opening %s in the undo store: %w", name, err)
}

// mark creates an empty file.
func (d *directory) mark(name string) error {
	f, err := d.open(name, unix.O_WRONLY|unix.O_CREAT)
	if err != nil {
		return err
	}
	return f.Close()
}

func (d *directory) has(name string) bool {
	var st unix.Stat_t
	return unix.Fstatat(d.fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil
}

func (d *directory) remove(name string) error { return unix.Unlinkat(d.fd, name, 0) }

// lock takes the store's lock, which is held only briefly.
func (d *directory) lock() (unlock func()) {
	for errors.Is(filelock.Lock(d), unix.EINTR) {
		continue
	}
	return func() { _ = filelock.Unlock(d) }
}

// lockUndo waits until no other undo uses the store. Closing the file releases the lock.
func (d *directory) lockUndo(ctx context.Context) (*os.File, error) {
	f, err := d.open("lock", unix.O_RDWR|unix.O_CREAT)
	if err != nil {
		return nil, err
	}
	for errors.Is(filelock.TryLock(f), unix.EWOULDBLOCK) {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return nil, errors.Join(context.Cause(ctx), f.Close())
		}
	}
	return f, nil
}

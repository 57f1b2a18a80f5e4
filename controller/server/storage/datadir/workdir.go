package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/filelock"
)

const (
	workPrefix = ".backup-"
	workLock   = "volant.lock"
)

// WorkDir creates a temporary directory in parent. remove deletes it; if the process is killed
// first, the next CleanWorkDirs does.
func WorkDir(parent string) (dir string, remove func() error, err error) {
	CleanWorkDirs(parent)
	if dir, err = os.MkdirTemp(parent, workPrefix); err != nil {
		return "", nil, err
	}
	lock, err := os.CreateTemp(dir, "")
	if err != nil {
		return "", nil, errors.Join(err, os.Remove(dir))
	}
	if filelock.Lock(lock) == nil { // nobody finds the file unlocked
		_ = os.Rename(lock.Name(), filepath.Join(dir, workLock)) // otherwise its age decides
	}
	return dir, func() error { return errors.Join(lock.Close(), os.RemoveAll(dir)) }, nil
}

// CleanWorkDirs removes the temporary directories of processes that were killed. Errors are
// ignored: the next call tries again.
func CleanWorkDirs(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		number, ok := strings.CutPrefix(e.Name(), workPrefix)
		if dir := filepath.Join(parent, e.Name()); ok && e.IsDir() && strings.Trim(number, "0123456789") == "" && abandoned(dir) {
			_ = os.RemoveAll(dir)
		}
	}
}

func abandoned(dir string) bool {
	lock, err := os.OpenFile(filepath.Join(dir, workLock), os.O_RDWR|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
	if err != nil { // its process could not take the lock
		st, err := os.Stat(filepath.Join(dir, Database))
		return err == nil && time.Since(st.ModTime()) > 24*time.Hour
	}
	defer lock.Close() //nolint:errcheck // only locked
	return filelock.TryLock(lock) == nil
}

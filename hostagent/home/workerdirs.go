package home

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/idle"
	"volant/internal/filelock"
)

// cacheAge is how long workers use a cache in /var/tmp before they make a new one.
// systemd-tmpfiles removes files there that were not read for 30 days.
const cacheAge = 7 * 24 * time.Hour

// WorkerDirs are the directories of a worker: its cache and staging are its own
// user's. Nothing stays in that user's home.
type WorkerDirs struct {
	Cache, Staging string
	Release        func() // to be called when the worker ends
}

func (h Home) workerDirs(release func()) WorkerDirs {
	return WorkerDirs{Cache: h.Path("cache"), Staging: h.Path("staging"), Release: release}
}

// WorkerArgs returns the arguments with which an agent tells its workers of its UID. A transient
// agent, or root's agent in an unusual home, adds its home.
func (h Home) WorkerArgs() []string {
	if h == "" {
		return nil
	}
	args := []string{"--agent-uid", fmt.Sprint(uint32(os.Getuid()))}
	unusualRootHome := os.Getuid() == 0 && h != DefaultHome(0, "")
	if h.Transient() || unusualRootHome {
		args = append(args, "--agent-home", string(h))
	}
	return args
}

// NewWorkerDirs finds the directories of a worker that runs as this process's user. Root's
// are in agent, if that is not empty. Those of a transient agent's workers end with them.
func NewWorkerDirs(agent Home) (WorkerDirs, error) {
	if agent.Transient() {
		return TransientDirs()
	}
	if os.Getuid() == 0 {
		if h := cmp.Or(agent, DefaultHome(0, "")); h.Open() == nil && h.writable() {
			return h.workerDirs(func() {}), nil
		}
	}
	dir, err := os.UserHomeDir()
	if err != nil || dir == "/" {
		dir = ""
	}
	if dir != "" {
		_ = DefaultHome(os.Getuid(), dir).purge() // earlier releases kept their caches there
	}
	var fsys unix.Statfs_t
	if err := unix.Statfs(filepath.Dir(idle.CacheOf(0)), &fsys); err == nil && fsys.Flags&unix.ST_NOEXEC == 0 {
		h := Home(idle.CacheOf(os.Getuid()))
		if lock := h.openCache(); lock != nil {
			return h.workerDirs(func() { _ = lock.Close() }), nil
		}
	} else if dir != "" { // staged programs have to run
		if h, err := Locate(dir); err == nil && h.Open() == nil && h.writable() {
			return h.workerDirs(func() { _ = h.purge() }), nil
		}
	}
	return temporary()
}

// openCache opens the cache directory of a user's workers, and creates it if needed.
// Workers share a lock on it, which also keeps systemd-tmpfiles from cleaning it. openCache
// returns nil where the directory cannot be used: as its name is known, another user may
// have taken it.
func (h Home) openCache() *os.File {
	if h.Open() != nil || !h.writable() {
		return nil
	}
	lock, err := os.Open(string(h))
	if err != nil {
		return nil
	}
	since := h.Path("since")
	if st, err := os.Lstat(since); err != nil || time.Since(st.ModTime()) > cacheAge {
		if filelock.TryLock(lock) == nil {
			_ = os.RemoveAll(h.Path("cache"))
			_ = writeFile(since, nil)
		}
	}
	if filelock.LockShared(lock) != nil {
		_ = lock.Close()
		return nil
	}
	return lock
}

// purge removes what workers cached in h, unless it is the home of an agent or a worker
// still uses it.
func (h Home) purge() error {
	if _, err := os.Lstat(h.Path("agent.json")); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if st, err := os.Lstat(string(h)); err != nil || !st.IsDir() {
		return nil
	} else if uid, ok := owner(st); !ok || uid != os.Getuid() {
		return nil
	}
	if h.inUse() {
		return nil
	}
	err := errors.Join(os.RemoveAll(h.Path("cache")), os.RemoveAll(h.Path("staging")), os.RemoveAll(h.Path("since")))
	_ = os.Remove(string(h))
	if data := filepath.Dir(string(h)); os.Getuid() != 0 && filepath.Base(data) == "share" {
		removeEmpty(data, filepath.Dir(data))
	}
	return err
}

// inUse reports whether a process stages files in h.
func (h Home) inUse() bool {
	locks, _ := filepath.Glob(h.Path("staging/*/lock"))
	for _, path := range locks {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			continue
		}
		err = filelock.TryLock(f)
		_ = f.Close()
		if err != nil {
			return true
		}
	}
	return false
}

// temporary gives a worker a fresh private directory for its own life.
func temporary() (WorkerDirs, error) {
	tmp, err := os.MkdirTemp("", workerPrefix) // 0700 and a random name
	if err != nil {
		return WorkerDirs{}, fmt.Errorf("finding a directory for a worker's files: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(tmp, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return WorkerDirs{}, fmt.Errorf("finding a directory for a worker's files: %w", err)
	}
	_ = filelock.TryLock(lock)
	sweepWorkers(filepath.Dir(tmp))
	return Home(tmp).workerDirs(func() {
		_ = os.RemoveAll(tmp)
		_ = lock.Close()
	}), nil
}

// workerPrefix begins the names of directories of workers without a home.
const workerPrefix = "volant-worker-files-"

// sweepWorkers removes what workers of this user that were killed left in dir.
func sweepWorkers(dir string) {
	left, _ := filepath.Glob(filepath.Join(dir, workerPrefix+"*"))
	for _, path := range left {
		st, err := os.Lstat(path)
		if err != nil || !st.IsDir() || time.Since(st.ModTime()) < time.Minute {
			continue // young ones may not be locked yet
		}
		if uid, ok := owner(st); !ok || uid != os.Getuid() {
			continue
		}
		lock, err := os.Open(filepath.Join(path, "lock"))
		if err != nil {
			continue
		}
		if filelock.TryLock(lock) == nil {
			_ = os.RemoveAll(path)
		}
		_ = lock.Close()
	}
}

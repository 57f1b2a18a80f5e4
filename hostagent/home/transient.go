package home

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/internal/agenthome"
	"volant/internal/filelock"
)

const (
	// usersFile has a shared lock of each process that needs a transient directory.
	usersFile = "users"
	// abandonedAfter is when a transient directory that never had a user is removed.
	abandonedAfter = time.Hour
)

// Transient reports whether h exists for one run only.
func (h Home) Transient() bool {
	return strings.HasPrefix(filepath.Base(string(h)), agenthome.TransientPrefix)
}

// Hold keeps a transient directory until release is called. The last process to release it
// removes it: the agent or worker, or a background job that outlives them. For other homes,
// Hold does nothing.
func (h Home) Hold() (release func(), err error) {
	if !h.Transient() {
		return func() {}, nil
	}
	lock, err := os.OpenFile(h.Path(usersFile), os.O_RDWR, 0)
	first := errors.Is(err, os.ErrNotExist)
	if first { // the file gets its name once it is locked, or a sweep could take it for unused
		lock, err = os.CreateTemp(string(h), usersFile)
	}
	if err != nil {
		return nil, fmt.Errorf("locking %s: %w", h, err)
	}
	if err = filelock.LockShared(lock); err == nil && first {
		err = os.Rename(lock.Name(), h.Path(usersFile))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", h, err), lock.Close())
	}
	return func() {
		_ = lock.Close()
		// If a task has emptied /var/tmp, the directory has been created again without the lock.
		if h.unused(0) {
			_ = h.removeOpen(nil)
		}
		h.Sweep()
	}, nil
}

// Sweep removes h and the user's other transient directories beside it, unless they are in
// use. The agent home around them is removed if nothing else is in it.
func (h Home) Sweep() {
	if !h.Transient() {
		return
	}
	parent := Home(filepath.Dir(string(h)))
	entries, _ := os.ReadDir(string(parent))
	for _, e := range entries {
		if run := Home(parent.Path(e.Name())); run.Transient() && run.unused(abandonedAfter) {
			_ = run.removeOpen(nil)
		}
	}
	if strings.HasPrefix(filepath.Base(string(parent)), "volant-agent") {
		removeEmpty(parent.Path("bin"), string(parent))
		parent.removeParents()
	} else if parent == Home(filepath.Clean(os.Getenv("VOLANT_AGENT_HOME"))) {
		removeEmpty(parent.Path("bin"))
	}
}

// unused reports whether h is a directory of this user that no process holds. One without
// a lock must not have changed for the time grace.
func (h Home) unused(grace time.Duration) bool {
	st, err := os.Lstat(string(h))
	if err != nil || !st.IsDir() {
		return false
	}
	if uid, ok := owner(st); !ok || uid != os.Getuid() {
		return false
	}
	lock, err := os.OpenFile(h.Path(usersFile), os.O_RDWR, 0)
	if err != nil {
		return grace == 0 || time.Since(st.ModTime()) > grace
	}
	defer lock.Close() //nolint:errcheck // only locked; NFS cannot remove a directory with an open file
	return filelock.TryLock(lock) == nil
}

// TransientDirs gives a process that must leave no files, such as a transient agent's worker, a
// directory of its own, in which staged programs can run if there is such a place.
func TransientDirs() (WorkerDirs, error) {
	bases := []string{"/var/tmp", "/tmp", "/dev/shm"}
	if os.Getuid() == 0 {
		bases = append([]string{"/var/lib"}, bases...)
	}
	if dir, err := os.UserHomeDir(); err == nil {
		bases = append(bases, dir)
	}
	for _, base := range bases {
		var fsys unix.Statfs_t
		if unix.Statfs(base, &fsys) != nil || fsys.Flags&unix.ST_NOEXEC != 0 {
			continue
		}
		dir, err := os.MkdirTemp(base, agenthome.TransientPrefix)
		if err != nil {
			continue
		}
		release, err := Home(dir).Hold()
		if err != nil {
			_ = os.RemoveAll(dir)
			continue
		}
		return Home(dir).workerDirs(func() {
			release()
			removeStreamedProgram()
		}), nil
	}
	return temporary()
}

// removeStreamedProgram removes this program if package become put it into the user's home
// directory. The next worker of any agent brings it again.
func removeStreamedProgram() {
	exe, err := proc.Executable()
	h := Home(filepath.Dir(filepath.Dir(exe)))
	if _, ok := h.userDir(); err == nil && ok && strings.HasPrefix(filepath.Base(exe), "worker-") {
		_ = os.Remove(exe)
		removeEmpty(h.Path("bin"), string(h))
		h.removeParents()
	}
}

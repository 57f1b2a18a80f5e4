package observe

import (
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
)

const (
	// rootsDirectory exists on every host, and only root can open it. So all of root's processes agree on it, whatever their homes.
	rootsDirectory = "/proc/1/fd"
	// rootHome is the usual home of root's agent and workers.
	rootHome = "/var/lib/volant-agent"
	// busyOffset is locked in the private directory while a process of root has a sub-task.
	busyOffset = 1<<timeBits - 1
	// busyFor is how far in the future the mark of a sub-task in progress is.
	busyFor = 30 * 24 * time.Hour
)

// openPrivate returns the descriptor of a directory that no other user can open, or -1.
func openPrivate(own string) int {
	candidates := []string{own}
	if unix.Geteuid() == 0 {
		candidates = []string{rootsDirectory, own}
	}
	for _, dir := range candidates {
		fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
		if err != nil {
			continue
		}
		var st unix.Stat_t
		_, err = locked(fd, 0, 1)
		if err == nil && unix.Fstat(fd, &st) == nil && int(st.Uid) == unix.Geteuid() && st.Mode&0o044 == 0 {
			return fd
		}
		_ = unix.Close(fd)
	}
	return -1
}

// markRoot lets other users verify until when root had sub-tasks. It sets the access time of
// root's home, which they can read and not set. The caller holds mu.
func (p *presence) markRoot(busy bool) {
	if p.own != p.rootHome || p.private < 0 {
		return
	}
	until := time.Now()
	if busy {
		setLock(p.private, unix.F_RDLCK, busyOffset, busyOffset+1)
	} else {
		setLock(p.private, unix.F_UNLCK, busyOffset, busyOffset+1)
		busy, _ = locked(p.private, busyOffset, busyOffset+1)
	}
	if busy {
		until = until.Add(busyFor)
	}
	times := []unix.Timespec{unix.NsecToTimespec(until.UnixNano()), {Nsec: unix.UTIME_OMIT}}
	_ = unix.UtimesNano(p.own, times) // else others attribute changes as they do those of other programs
}

// rootWasBusy reports whether root has marked a sub-task since a time. Root itself has the private locks.
func (p *presence) rootWasBusy(since time.Time) bool {
	var st unix.Stat_t
	if p.own == p.rootHome || unix.Stat(p.rootHome, &st) != nil || st.Uid != 0 {
		return false
	}
	return st.Atim.Nano() >= since.Add(-fileid.Tick).UnixNano()
}

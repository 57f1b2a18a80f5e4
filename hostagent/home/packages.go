package home

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/proc"
	"volant/internal/fileid"
)

// CheckPackageTasks returns an error while a task of the agent changes packages. An uninstall
// would kill it, which leaves packages half installed and their services stopped.
func (h Home) CheckPackageTasks(rpmDatabase string) error {
	rpmLock := filepath.Join(filepath.Dir(rpmDatabase), ".rpm.lock")
	return checkPackageTasks(descendants(h.processes()), rpmLock)
}

// checkPackageTasks finds package managers by name, and the dnf module by its lock.
func checkPackageTasks(tasks []process, rpmLock string) error {
	callers := ancestors(os.Getpid()) // a package's own script may uninstall the agent
	for _, p := range proc.Processes() {
		isTask := slices.ContainsFunc(tasks, func(task process) bool { return task.pid == p.PID })
		if !isTask || slices.Contains(callers, p.PID) {
			continue
		}
		if p.ManagesPackages() || holdsWriteLock(p.PID, rpmLock) {
			return fmt.Errorf("a task is changing packages (process %d); uninstall the agent when it has ended", p.PID)
		}
	}
	return nil
}

// holdsWriteLock compares only inode numbers, because btrfs and overlayfs report other devices.
func holdsWriteLock(pid int, file string) bool {
	holder := fmt.Sprintf(" WRITE %d ", pid)
	inode := fmt.Sprintf(":%d ", fileid.Stat(file).Ino)
	table, _ := os.ReadFile("/proc/locks") // without it, no lock is known
	for line := range strings.Lines(string(table)) {
		if strings.Contains(line, holder) && strings.Contains(line, inode) {
			return true
		}
	}
	return false
}

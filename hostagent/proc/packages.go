package proc

import (
	"slices"
	"strings"
	"time"
)

// How long a task that is to be stopped may go on changing packages, and how often it is examined.
const (
	PackagesFinishWithin = time.Hour
	packagesPollEvery    = 200 * time.Millisecond
)

// packageModules may change packages without a process that Process.ManagesPackages knows.
var packageModules = []string{"apt", "dnf", "dnf5", "yum"}

// ChangesPackages reports whether a module that runs in a process group may be changing packages.
func ChangesPackages(module string, group int) bool {
	if slices.Contains(packageModules, module[strings.LastIndexByte(module, '.')+1:]) {
		return true
	}

	members := Family(Processes(), func(p Process) bool {
		return group > 0 && (p.Group == group || p.PID == group) // on a shared terminal it leads no group
	})
	return slices.ContainsFunc(members, Process.ManagesPackages)
}

// AwaitPackages waits while a task changes packages, until done is closed or for at most an hour.
func AwaitPackages(changesPackages func() bool, done <-chan struct{}) {
	deadline := time.Now().Add(PackagesFinishWithin)
	for changesPackages() && time.Now().Before(deadline) {
		select {
		case <-done:
			return
		case <-time.After(packagesPollEvery):
		}
	}
}

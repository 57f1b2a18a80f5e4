package stage

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// BootID is the kernel's id of this boot; empty where there is none.
func BootID() string { return platform.BootID() }

// ProcessStart returns the start time of a process in clock ticks since boot. Together with the PID, it
// identifies the process. It is empty if there is no such process.
func ProcessStart(pid int) string {
	if fields := processStat(pid); len(fields) >= 20 {
		return fields[19]
	}
	return ""
}

// Zombie reports whether a process has exited and has not been reaped yet.
func Zombie(pid int) bool {
	fields := processStat(pid)
	return len(fields) > 0 && (fields[0] == "Z" || fields[0] == "X")
}

// processStat returns the fields of /proc/PID/stat after the name, or none if there is no such process.
func processStat(pid int) []string {
	f, err := os.Open(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // it is only read
	b, err := io.ReadAll(io.LimitReader(f, 4096))
	if err != nil {
		return nil
	}
	// The name in parentheses may hold anything, parentheses included.
	return strings.Fields(string(b)[strings.LastIndexByte(string(b), ')')+1:])
}

// Alive reports whether the process with this start time is still running.
func Alive(pid int, start string) bool {
	if pid <= 1 || start == "" || Zombie(pid) {
		return false
	}
	if now := ProcessStart(pid); now != "" {
		return now == start
	}
	// With hidepid, /proc hides an agent from its own user, because it is not dumpable. Then only the
	// existence of the PID can be checked.
	err := unix.Kill(pid, 0)
	return err == nil || errors.Is(err, unix.EPERM)
}

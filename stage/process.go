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

// ProcessStart is the start time of a process in the kernel's ticks since
// boot: with the pid it names a process for ever. Empty when there is none.
func ProcessStart(pid int) string {
	if fields := processStat(pid); len(fields) >= 20 {
		return fields[19]
	}
	return ""
}

// Zombie tells whether a process has ended and its parent has not noticed yet.
func Zombie(pid int) bool {
	fields := processStat(pid)
	return len(fields) > 0 && (fields[0] == "Z" || fields[0] == "X")
}

// processStat are the fields of /proc/PID/stat behind the name; none when there
// is no such process.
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

// Alive reports whether the process runs that had this start time.
func Alive(pid int, start string) bool {
	if pid <= 1 || start == "" || Zombie(pid) {
		return false
	}
	if now := ProcessStart(pid); now != "" {
		return now == start
	}
	// With hidepid /proc hides an agent from its own user, as it is not
	// dumpable; that there is a process of that number is then all there is to
	// know.
	err := unix.Kill(pid, 0)
	return err == nil || errors.Is(err, unix.EPERM)
}

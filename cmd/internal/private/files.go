package private

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// Files keeps open files that this process was started with from what it starts. They may
// be secrets, or locks that must end with this process.
func Files() {
	if unix.CloseRange(3, 1<<31-1, unix.CLOSE_RANGE_CLOEXEC) == nil {
		return
	}
	open, _ := os.ReadDir("/proc/self/fd") // for kernels before 5.11
	for _, f := range open {
		if fd, err := strconv.Atoi(f.Name()); err == nil && fd > 2 {
			unix.CloseOnExec(fd)
		}
	}
}

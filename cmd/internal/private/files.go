package private

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// Files prevents child processes from inheriting the open files that this process was started with.
// They may be secrets, or locks that must end with this process.
func Files() {
	if platform.CloseAllOnExec() == nil {
		return
	}
	dir, err := os.Open(platform.OpenFiles) // for macOS, and Linux before 5.11
	if err != nil {
		return
	}
	defer dir.Close() //nolint:errcheck // it is only read
	open, _ := dir.Readdirnames(0)
	for _, name := range open {
		if fd, err := strconv.Atoi(name); err == nil && fd > 2 {
			unix.CloseOnExec(fd)
		}
	}
}

package platform

import (
	"os"

	"golang.org/x/sys/unix"
)

// Lacks reports whether a file system has less than need bytes free for this process. It is false
// if the file system does not tell its size.
func Lacks(disk *unix.Statfs_t, need uint64) bool {
	free := disk.Bavail
	if os.Geteuid() == 0 {
		free = disk.Bfree
	}
	return disk.Blocks > 0 && free*uint64(disk.Bsize) < need //nolint:gosec // a block size is positive
}

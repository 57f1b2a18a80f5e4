package executor

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/mounts"
)

// errNoWriter reports that a run has ended.
var errNoWriter = errors.New("no process writes this record")

// writerOf is the process that has a lock of a kind on a record: the run that writes it.
// /proc/locks is read in parts, and skips a lock if an earlier one ends in between, so a miss is verified.
func writerOf(path, kind string) (pid int, err error) {
	for range 10 {
		if pid, err = findWriter(path, kind); !errors.Is(err, errNoWriter) {
			break
		}
	}
	return pid, err
}

func findWriter(path, kind string) (int, error) {
	want, err := lockName(path)
	if err != nil {
		return 0, fmt.Errorf("finding the process of a run: %w", err)
	}
	locks, err := os.ReadFile("/proc/locks")
	if err != nil {
		return 0, fmt.Errorf("finding the process of a run: %w", err)
	}
	writer := 0
	for line := range strings.Lines(string(locks)) {
		f := strings.Fields(line) // 1: FLOCK ADVISORY WRITE 123 08:01:456 0 EOF
		if len(f) < 6 || f[1] != kind || f[3] != "WRITE" || f[5] != want {
			continue
		}
		pid, err := strconv.Atoi(f[4])
		if err != nil || pid <= 1 || pid == os.Getpid() {
			continue
		}
		if writer != 0 && writer != pid { // the subvolumes of btrfs repeat inode numbers
			return 0, errors.New("finding the process of a run: several processes match")
		}
		writer = pid
	}
	if writer == 0 {
		return 0, errNoWriter
	}
	return writer, nil
}

// lockName returns a file as /proc/locks names it. That has the device of the mount, which on btrfs
// and overlayfs is not the one that stat returns.
func lockName(path string) (string, error) {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_MNT_ID, &st); err != nil {
		return "", err
	}
	major, minor := int(st.Dev_major), int(st.Dev_minor)
	table, _ := mounts.Read() // without it, the device of stat has to do
	for _, e := range table {
		if st.Mask&unix.STATX_MNT_ID != 0 && uint64(e.ID) == st.Mnt_id { //nolint:gosec // an ID is not negative
			major, minor = e.Major, e.Minor
		}
	}
	return fmt.Sprintf("%02x:%02x:%d", major, minor, st.Ino), nil
}

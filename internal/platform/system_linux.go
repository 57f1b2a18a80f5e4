package platform

import (
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Constants that the systems name or number differently.
const (
	GetTermios      = unix.TCGETS
	SetTermios      = unix.TCSETS
	SetTermiosFlush = unix.TCSETSF        // discards pending input
	BootClock       = unix.CLOCK_BOOTTIME // runs during a suspend
	MountNoExec     = unix.ST_NOEXEC
	NullDevice      = 1<<8 | 3 // the device number of /dev/null
)

// BootID identifies this boot of the machine. It is empty if the kernel does not tell.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

// PeerUID returns the user at the other end of a local socket.
func PeerUID(fd int) (int, error) {
	cred, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, err
	}
	return int(cred.Uid), nil
}

// FileStamp returns the device of a file, and its mtime and ctime in nanoseconds.
func FileStamp(st *syscall.Stat_t) (dev uint64, mtime, ctime int64) {
	return st.Dev, st.Mtim.Nano(), st.Ctim.Nano()
}

package native

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Times are the access, modification and status change times of a file.
type Times struct{ Atime, Mtime, Ctime time.Time }

// FileTimes returns the times of the file at path, whose status is st. On 32-bit systems st
// wraps around in 2038, so the times are read again with statx where the kernel has it.
func FileTimes(path string, st *syscall.Stat_t) Times {
	if unsafe.Sizeof(st.Mtim.Sec) < 8 {
		flags := unix.AT_NO_AUTOMOUNT
		if st.Mode&syscall.S_IFMT == syscall.S_IFLNK {
			flags |= unix.AT_SYMLINK_NOFOLLOW
		}
		var x unix.Statx_t
		if unix.Statx(unix.AT_FDCWD, path, flags, unix.STATX_BASIC_STATS, &x) == nil {
			at := func(t unix.StatxTimestamp) time.Time { return time.Unix(t.Sec, int64(t.Nsec)) }
			return Times{at(x.Atime), at(x.Mtime), at(x.Ctime)}
		}
	}
	return Times{time.Unix(st.Atim.Unix()), time.Unix(st.Mtim.Unix()), time.Unix(st.Ctim.Unix())}
}

// sysUtimensatTime64 is the number of utimensat_time64 on 32-bit ARM and x86, since Linux 5.1.
const sysUtimensatTime64 = 412

// SetTimes sets the access and modification times of the file at path. Unlike os.Chtimes, it
// accepts times after 2262, and after 2038 on 32-bit systems.
func SetTimes(path string, atime, mtime time.Time) error {
	a, errA := unix.TimeToTimespec(atime)
	m, errM := unix.TimeToTimespec(mtime)
	if errA == nil && errM == nil {
		return unix.UtimesNano(path, []unix.Timespec{a, m})
	}
	if runtime.GOARCH != "arm" && runtime.GOARCH != "386" {
		return syscall.EOVERFLOW
	}
	name, err := unix.BytePtrFromString(path)
	if err != nil {
		return err
	}
	times := [4]int64{atime.Unix(), int64(atime.Nanosecond()), mtime.Unix(), int64(mtime.Nanosecond())}
	cwd := unix.AT_FDCWD
	//nolint:gosec // x/sys has no wrapper for this call
	if _, _, no := unix.Syscall6(sysUtimensatTime64, uintptr(cwd), uintptr(unsafe.Pointer(name)), uintptr(unsafe.Pointer(&times)), 0, 0, 0); no != 0 {
		return no
	}
	return nil
}

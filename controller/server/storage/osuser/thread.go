package osuser

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// onThread changes the file system user of this goroutine's thread. Linux keeps that per thread, and Go starts
// no thread from a locked one. The server's memory stays inaccessible to the user: see package private.
func (u *User) onThread(do func() error) error {
	runtime.LockOSThread()
	groups, err := unix.Getgroups()
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	own := make([]uint32, len(groups))
	for i, g := range groups {
		own[i] = uint32(g)
	}
	err = become(u.uid, u.gid, u.groups)
	if err == nil {
		err = do()
	}
	if become(os.Geteuid(), os.Getegid(), own) == nil {
		runtime.UnlockOSThread()
	} // else the thread ends with the goroutine
	return err
}

// become changes the file system IDs of this thread only.
func become(uid, gid int, groups []uint32) error {
	var first unsafe.Pointer
	if len(groups) > 0 {
		first = unsafe.Pointer(&groups[0])
	}
	if _, _, no := unix.RawSyscall(unix.SYS_SETGROUPS, uintptr(len(groups)), uintptr(first), 0); no != 0 {
		return fmt.Errorf("%w: %w", errUnchanged, no)
	}
	runtime.KeepAlive(groups)
	_, gerr := unix.SetfsgidRetGid(gid)
	_, uerr := unix.SetfsuidRetUid(uid)
	if err := errors.Join(gerr, uerr); err != nil {
		return fmt.Errorf("%w: %w", errUnchanged, err)
	}
	// These calls report no errors. They return the previous ID, and -1 changes nothing.
	nowGID, _ := unix.SetfsgidRetGid(-1)
	nowUID, _ := unix.SetfsuidRetUid(-1)
	if nowGID != gid || nowUID != uid {
		return errUnchanged
	}
	return nil
}

func capabilities() (have [2]unix.CapUserData, err error) {
	head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	err = unix.Capget(&head, &have[0])
	return have, err
}

// Confine drops the capabilities that the server no longer needs once it listens, and keeps child processes
// from inheriting the rest. change says that it acts as other users. Root stays root.
func Confine(change bool) error {
	if os.Geteuid() == 0 {
		return nil
	}
	have, err := capabilities()
	if err != nil || have[0].Permitted == 0 && have[1].Permitted == 0 {
		return err
	}
	var keep [2]unix.CapUserData
	if change {
		keep[0].Permitted = have[0].Permitted & changing
		keep[0].Effective = keep[0].Permitted
	}
	head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	_, _, no := syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&head)), uintptr(unsafe.Pointer(&keep[0])), 0)
	if no != 0 {
		return fmt.Errorf("dropping capabilities: %w", no)
	}
	return nil
}

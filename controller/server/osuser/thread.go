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

// onThread changes whose files the thread of this goroutine works with. Linux keeps that for
// each thread; Go starts no thread from one that is locked. The server's memory stays closed
// to the user: see package private.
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

// become changes the ids for files of this thread alone.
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
	// These calls say nothing of failures. They tell the last id, and -1 is none.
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

// Confine gives up what the server does not need any more once it listens, and keeps the rest
// from what it starts. change says that it works as other users. Root stays root.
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

package browser

import (
	"fmt"
	"runtime"
	"unsafe"

	"github.com/chromedp/chromedp"
	"golang.org/x/sys/unix"
)

// startWithoutNetlink starts the browser from a thread that cannot open netlink sockets. Chromium
// would otherwise cancel its requests whenever another test adds the network interface of a host.
func (s *Site) startWithoutNetlink() {
	s.t.Helper()
	started, ended := make(chan error), make(chan struct{})
	s.t.Cleanup(func() { close(ended) })
	go func() {
		runtime.LockOSThread() // The thread ends with this goroutine, and the browser with the thread.
		err := denyNetlink()
		if err == nil {
			err = chromedp.Do(s.Ctx)
		}
		started <- err
		<-ended
	}()
	if err := <-started; err != nil {
		s.t.Fatal(err)
	}
}

// denyNetlink applies to the calling thread, and to the processes that it starts.
func denyNetlink() error {
	const callOffset, firstArgumentOffset = 0, 16 // in struct seccomp_data
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: callOffset},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_SOCKET, Jf: 3},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: firstArgumentOffset},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.AF_NETLINK, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}

	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("setting no_new_privs for the browser: %w", err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return fmt.Errorf("filtering the system calls of the browser: %w", errno)
	}
	return nil
}

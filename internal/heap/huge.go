//go:build linux && !portable

package heap

import (
	"bytes"
	"math"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hugeRange is how much address space is marked for huge pages. Only what gets used takes memory.
const hugeRange = 2 << 30

var hugeOnce sync.Once

// PreferHugePages lets the heap grow into huge pages where the kernel gives them only on request.
// The state of thousands of links is spread over more small pages than a processor's TLB holds.
// The first call costs a collection; later ones do nothing.
func PreferHugePages() {
	hugeOnce.Do(func() {
		size := reservable()
		if size == 0 || !hugeOnRequest() {
			return
		}
		steering.Lock()
		defer steering.Unlock()
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
		markHuge(size)
		debug.FreeOSMemory()
	})
}

// markHuge allocates a block and marks its addresses. Go has no setting for huge pages, but
// it uses these addresses again once the block is collected.
//
//go:noinline
func markHuge(size int) {
	var block strings.Builder // unlike make, it never writes to what it allocates
	block.Grow(size)
	block.WriteByte(0)
	_ = unix.Madvise(unsafe.Slice(unsafe.StringData(block.String()), size), unix.MADV_HUGEPAGE) // without it, only slower
}

// hugeOnRequest reports whether the kernel provides huge pages only on request, and GODEBUG does
// not forbid them.
func hugeOnRequest() bool {
	const dir = "/sys/kernel/mm/transparent_hugepage/"
	mode, _ := os.ReadFile(dir + "enabled")
	size, _ := os.ReadFile(dir + "hpage_pmd_size") // 512 MiB on some arm64 kernels
	return bytes.Contains(mode, []byte("[madvise]")) && string(size) == "2097152\n" && !strings.Contains(os.Getenv("GODEBUG"), "disablethp=1")
}

// reservable is how much address space can be taken safely. It is 0 where unused addresses
// count against a limit, since Go ends a process that cannot allocate.
func reservable() int {
	const strict = "2\n"
	if mode, err := os.ReadFile("/proc/sys/vm/overcommit_memory"); err != nil || string(mode) == strict {
		return 0
	}
	for _, resource := range []int{unix.RLIMIT_AS, unix.RLIMIT_DATA} {
		var limit unix.Rlimit
		if unix.Getrlimit(resource, &limit) != nil || limit.Cur != unix.RLIM_INFINITY {
			return 0
		}
	}
	var system unix.Sysinfo_t
	if unix.Sysinfo(&system) != nil || debug.SetMemoryLimit(-1) != math.MaxInt64 {
		return 0
	}
	return int(min(hugeRange, uint64(system.Totalram)*uint64(system.Unit)/4))
}

// markFirstPages marks what the heap uses before the first collection for huge pages, which saves
// a short run almost half of its page faults. A collection would cost as much as that saves, so the
// block is the stack of a goroutine, which Go frees when the goroutine ends.
func markFirstPages() {
	if !hugeOnRequest() || reservable() < collectorSlack {
		return
	}
	done := make(chan struct{})
	go markStack(done, nil) // ends at once
	<-done
}

// frame is an argument for whose two copies Go allocates a stack of collectorSlack.
type frame [collectorSlack * 3 / 8]byte

// markStack marks the heap from its current end to the top of the goroutine's stack. unused is nil,
// so the stack is not written to.
//
//go:noinline
func markStack(done chan<- struct{}, unused *frame) {
	defer close(done)
	if unused != nil {
		take(*unused)
	}
	const hugePage = 2 << 20
	top := uintptr(unsafe.Pointer(&unused)) &^ (hugePage - 1)                                           //nolint:gosec // only the kernel gets the address
	_, _, _ = unix.RawSyscall(unix.SYS_MADVISE, top-collectorSlack, collectorSlack, unix.MADV_HUGEPAGE) // without it, only slower
}

//go:noinline
func take(frame) {}

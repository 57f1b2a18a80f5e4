//go:build linux && !portable

package heap

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestFirstPagesAreMarkedAndReused runs in a new process, whose heap no other test has marked.
func TestFirstPagesAreMarkedAndReused(t *testing.T) {
	if !hugeOnRequest() || reservable() == 0 {
		t.Skip("huge pages are not asked for on this system")
	}
	const inside = "HEAP_TEST_NEW_PROCESS"
	if os.Getenv(inside) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inside+"=1", "GOGC=off", "GOMAXPROCS=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("expected the test to pass in a new process, got %v:\n%s", err, out)
		}
		return
	}
	markFirstPages()
	if marked := markedBytes(t); marked != collectorSlack {
		t.Errorf("expected %d marked bytes, got %d", collectorSlack, marked)
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if stats.HeapIdle < collectorSlack || stats.HeapIdle > 2*collectorSlack {
		t.Errorf("expected the stack of %d bytes to be free for the heap, got %d free bytes", collectorSlack, stats.HeapIdle)
	}
}

// TestPreferHugePages: the marked addresses take no memory and do not count as live.
func TestPreferHugePages(t *testing.T) {
	if !hugeOnRequest() || reservable() == 0 {
		t.Skip("huge pages are not asked for on this system")
	}
	var before, after unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &before)
	PreferHugePages()
	_ = unix.Getrusage(unix.RUSAGE_SELF, &after)
	if grown, live := after.Maxrss-before.Maxrss, readHeap().live; grown > 32<<10 || live > 32<<20 {
		t.Errorf("the process grew by %d KB, and %d bytes live", grown, live)
	}
	if marked := markedBytes(t); marked < reservable() {
		t.Errorf("%d bytes are marked, want %d", marked, reservable())
	}
}

// markedBytes is the size of the mappings that are marked for huge pages.
func markedBytes(t *testing.T) (marked int) {
	t.Helper()
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	var size int
	for line := range strings.Lines(string(maps)) {
		_, _ = fmt.Sscanf(line, "Size: %d kB", &size)
		if strings.HasPrefix(line, "VmFlags:") && strings.Contains(line, " hg") {
			marked += size << 10
		}
	}
	return marked
}

func TestNothingIsReservedUnderLimit(t *testing.T) {
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_AS, &was); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_AS, &unix.Rlimit{Cur: min(was.Cur, 1<<60), Max: was.Max}); err != nil {
		t.Fatal(err)
	}
	defer unix.Setrlimit(unix.RLIMIT_AS, &was) //nolint:errcheck // it was allowed before
	if size := reservable(); size != 0 {
		t.Errorf("%d bytes", size)
	}
}

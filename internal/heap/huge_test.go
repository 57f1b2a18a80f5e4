//go:build linux && !portable

package heap

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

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
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	var size, marked int
	for line := range strings.Lines(string(maps)) {
		_, _ = fmt.Sscanf(line, "Size: %d kB", &size)
		if strings.HasPrefix(line, "VmFlags:") && strings.Contains(line, " hg") {
			marked += size << 10
		}
	}
	if marked < reservable() {
		t.Errorf("%d bytes are marked, want %d", marked, reservable())
	}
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

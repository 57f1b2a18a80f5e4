package watch

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/sandbox"
	"volant/internal/mounts"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

var latency = flag.Bool("latency", false, "measure the idle cost, which needs an idle machine (make bench NAME=latency)")

// resident returns the anonymous memory of the process in kB.
func resident(t *testing.T) (kB int) {
	t.Helper()
	status, err := os.ReadFile("/proc/self/status")
	must(t, err)
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(rest, &kB)
	must(t, err)
	return kB
}

func TestMemoryAndIdleCPU(t *testing.T) {
	testneed.ReleaseTier(t)
	sandbox.New(t) // no other process causes events in its /srv
	for _, count := range []int{2000, wire.MaxWatched} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			f := &fixture{t: t, root: fmt.Sprint("/srv/", count)}
			name := func(i int) string { return fmt.Sprintf("application-%d/conf.d/file-%d.conf", i/10, i) }
			for i := range count {
				must(t, os.MkdirAll(filepath.Dir(f.path(name(i)).Resource.Name), 0o755))
				must(t, os.WriteFile(f.path(name(i)).Resource.Name, make([]byte, 2000), 0o644))
			}
			debug.FreeOSMemory()
			before := resident(t)
			f.open(t.TempDir(), defaultTiming)
			for range 3 {
				var list []wire.Managed
				for i := range count {
					list = append(list, f.path(name(i)))
				}
				if hint := f.watch(list...); hint.Watched != count {
					t.Fatalf("expected %d watched files, got %d", count, hint.Watched)
				}
			}
			f.shell("echo >" + name(7))
			f.expect("file-7.conf")
			expectIdle(t, f)
			var grown int
			released := testwait.Poll(testwait.Timeout, func() bool { // memory is released after a delay
				grown = resident(t) - before
				return grown <= 5000*count/2000
			})
			t.Logf("%d kB more", grown)
			if !released {
				t.Error("expected at most 5 MB more for each 2,000 files")
			}
		})
	}
}

// expectIdle checks that the watcher falls asleep. The latency benchmark also measures that it
// stays asleep, and what that costs.
func expectIdle(t *testing.T, f *fixture) {
	t.Helper()
	usage := func() (wakeups int, cpu time.Duration) {
		var u unix.Rusage
		must(t, unix.Getrusage(unix.RUSAGE_SELF, &u))
		f.locked(func() { wakeups = f.wakeups })
		return wakeups, time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	f.settled()
	testwait.Until(t, "the watcher to fall asleep", func() bool {
		earlier, _ := usage()
		time.Sleep(f.timing.quiet) // a watcher with pending events wakes up within this time
		later, _ := usage()
		return later == earlier
	})
	if !*latency {
		return
	}

	var wakeups int
	var cpu time.Duration
	// A lab host inherits the mounts of the labs that ran when it started. The removal of such
	// a lab changes its mount table, which is an event for the watcher.
	testwait.Until(t, "10 s without a change of the mount table", func() bool {
		table, err := unix.Open(mounts.Table, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		must(t, err)
		defer unix.Close(table) //nolint:errcheck // it is only polled

		time.Sleep(3 * time.Second) // for late signals, and the runtime's work after a collection
		earlierWakeups, earlierCPU := usage()
		time.Sleep(10 * time.Second) // the measurement
		laterWakeups, laterCPU := usage()
		wakeups, cpu = laterWakeups-earlierWakeups, laterCPU-earlierCPU
		changes, err := unix.Poll([]unix.PollFd{{Fd: int32(table), Events: unix.POLLPRI}}, 0)
		must(t, err)
		return changes == 0
	})
	t.Logf("10 idle seconds: %d wakeups, %v of CPU", wakeups, cpu)
	if wakeups > 0 || cpu > 10*time.Millisecond {
		t.Error("expected no wakeup, and at most 10 ms for the runtime and the test")
	}
}

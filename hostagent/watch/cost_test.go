package watch

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/sandbox"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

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
			grown := resident(t) - before
			t.Logf("%d kB more", grown)
			if grown > 5000*count/2000 {
				t.Error("expected at most 5 MB more for each 2,000 files")
			}
		})
	}
}

// expectIdle checks that the watcher, once it has settled, stays asleep.
func expectIdle(t *testing.T, f *fixture) {
	t.Helper()
	usage := func() (wakeups int, cpu time.Duration) {
		var u unix.Rusage
		must(t, unix.Getrusage(unix.RUSAGE_SELF, &u))
		f.locked(func() { wakeups = f.wakeups })
		return wakeups, time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	f.settled()
	// Late signals and the runtime's work after a collection precede the measurement. The quiet time
	// is counted in steps, so that a stall of the process does not count as quiet.
	const step, quietSteps = 100 * time.Millisecond, 30
	testwait.Until(t, "3 s without a wakeup", func() bool {
		before, _ := usage()
		for range quietSteps {
			time.Sleep(step)
		}
		after, _ := usage()
		return after == before
	})
	wakeups, cpu := usage()
	time.Sleep(10 * time.Second) // the measurement
	laterWakeups, laterCPU := usage()
	wakeups, cpu = laterWakeups-wakeups, laterCPU-cpu
	t.Logf("10 idle seconds: %d wakeups, %v of CPU", wakeups, cpu)
	if wakeups > 0 || cpu > 10*time.Millisecond {
		t.Error("expected no wakeup, and at most 10 ms for the runtime and the test")
	}
}

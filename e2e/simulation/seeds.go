package simulation

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

// Prepare sets up a test that runs histories. Call it outside of a bubble.
func Prepare(t *testing.T) {
	t.Helper()
	percent := debug.SetGCPercent(800) // the heap is small
	t.Cleanup(func() { debug.SetGCPercent(percent) })

	if dir, err := os.MkdirTemp("/dev/shm", "simulation"); err == nil { //nolint:usetesting // memory is faster; otherwise the disk has to do
		t.Cleanup(func() { Must(t, os.RemoveAll(dir)) })
		t.Setenv("TMPDIR", dir)
	}

	// Records share an encoder and a decoder, whose channels must not belong to a bubble.
	dir := t.TempDir()
	id, err := sample.Write(dir, sample.Run{Hosts: sample.Names("web", 3), Tasks: []sample.Task{{Name: "motd"}}})
	Must(t, err)
	_, err = record.Dir(dir).Read(id)
	Must(t, err)
}

// Seeds selects random histories.
type Seeds struct {
	First, Count uint64
	// Required has the situations that must each occur in some history.
	Required []string
	// Command repeats a history, given SEED and RUNS.
	Command string
}

// RunSeeds runs each history in a bubble of its own, as many at a time as -parallel allows.
// history returns the situations that it has reached.
func RunSeeds(t *testing.T, seeds Seeds, history func(t *testing.T, seed uint64) map[string]bool) {
	t.Helper()
	var (
		begun   atomic.Uint64
		workers sync.WaitGroup
		mu      sync.Mutex
	)
	seen, started, before := map[string]int{}, time.Now(), CPUTime(t)
	for range flag.Lookup("test.parallel").Value.(flag.Getter).Get().(int) {
		workers.Go(func() {
			for n := begun.Add(1); n <= seeds.Count; n = begun.Add(1) {
				seed := seeds.First + n - 1
				passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						situations := history(t, seed)
						mu.Lock()
						defer mu.Unlock()
						for situation := range situations {
							seen[situation]++
						}
					})
				})
				if !passed {
					t.Errorf("history %d failed after %.1f s of CPU time; repeat it with %s SEED=%d RUNS=1", n, (CPUTime(t) - before).Seconds(), seeds.Command, seed)
				}
			}
		})
	}
	workers.Wait()
	if t.Failed() {
		return
	}

	t.Logf("%d histories took %.1f s, and %.1f s of CPU time", seeds.Count, time.Since(started).Seconds(), (CPUTime(t) - before).Seconds())
	for _, situation := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%5d with: %s", seen[situation], situation)
	}
	for _, situation := range seeds.Required {
		if seen[situation] == 0 {
			t.Errorf("expected a history with: %s", situation)
		}
	}
}

// CPUTime returns the CPU time of this process and of its children that have ended, such as git.
func CPUTime(t *testing.T) (sum time.Duration) {
	t.Helper()
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		Must(t, syscall.Getrusage(who, &usage))
		sum += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return sum
}

// Must ends a test after an error.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

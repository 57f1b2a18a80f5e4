package simulation

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/record"
	"volant/internal/testkit/sample"
)

var (
	firstSeed = flag.Uint64("simulation.seed", 1, "the seed of the first history")
	histories = flag.Uint64("simulation.count", 24, "the number of histories")
	length    = flag.Int("simulation.steps", 40, "the steps of a history")
)

// enoughHistories is the number from which a test must reach all situations.
const enoughHistories = 200

// situations must each occur in some history.
var situations = []string{
	"several servers", "approved run", "repair", "catch-up", "retry", "undo", "automatic undo", "run beside a hold", "failed gate",
	"drift after a failed gate", "check after a failed gate", "crash during a run", "crash before a start", "crash after a start",
	"push", "rejected request", "canceled request", "released revision", "passed gate", "skipped gate", "long clock jump", "required repair",
	"drift on a rejected revision", "catch-up of a rejected revision", "failure after its hold",
	"arrival", "return", "departure", "batches side by side", "required convergence",
}

func TestHistoriesFollowTheManual(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800))                   // the heap is small
	if dir, err := os.MkdirTemp("/dev/shm", "simulation"); err == nil { //nolint:usetesting // memory is faster; otherwise the disk has to do
		t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
		t.Setenv("TMPDIR", dir)
	}
	prepareCompression(t)
	var (
		begun   atomic.Uint64
		workers sync.WaitGroup
		mu      sync.Mutex
	)
	seen, started, before := map[string]int{}, time.Now(), cpuTime(t)
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for n := begun.Add(1); n <= *histories; n = begun.Add(1) {
				seed := *firstSeed + n - 1
				passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						situations := runHistory(t, seed)
						mu.Lock()
						defer mu.Unlock()
						for situation := range situations {
							seen[situation]++
						}
					})
				})
				if !passed {
					t.Errorf("history %d failed after %.1f s of CPU time; repeat it with make simulation SEED=%d RUNS=1", n, (cpuTime(t) - before).Seconds(), seed)
				}
			}
		})
	}
	workers.Wait()
	if t.Failed() {
		return
	}
	t.Logf("%d histories of %d steps took %.1f s, and %.1f s of CPU time", *histories, *length, time.Since(started).Seconds(), (cpuTime(t) - before).Seconds())
	for _, situation := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%5d with: %s", seen[situation], situation)
	}
	for _, situation := range situations {
		if seen[situation] == 0 && *histories >= enoughHistories {
			t.Errorf("expected a history with: %s", situation)
		}
	}
}

// runHistory returns the situations that a history has reached.
func runHistory(t *testing.T, seed uint64) map[string]bool {
	w := newWorld(t, seed)
	defer w.close()
	for range *length {
		w.step()
	}
	w.drain()
	w.requireRepair()
	w.requireConvergence()
	return w.seen
}

// prepareCompression creates the shared encoder and decoder of records, whose channels must not belong to a bubble.
func prepareCompression(t *testing.T) {
	dir := t.TempDir()
	id, err := sample.Write(dir, sample.Run{Hosts: hostNames, Tasks: []sample.Task{{Name: "motd"}}})
	must(t, err)
	_, err = record.Dir(dir).Read(id)
	must(t, err)
}

func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

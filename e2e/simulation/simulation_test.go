package simulation

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/record"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
)

var (
	firstSeed = flag.Uint64("simulation.seed", 1, "the seed of the first history")
	histories = flag.Uint64("simulation.count", defaultHistories, "the number of histories")
	length    = flag.Int("simulation.steps", 40, "the steps of a history")
)

const defaultHistories = 50

// situations must each occur in some history of a test of the default size.
var situations = []string{
	"several servers", "approved run", "repair", "catch-up", "retry", "undo", "automatic undo", "run beside a hold", "failed gate",
	"drift after a failed gate", "check after a failed gate", "crash during a run", "crash before a start", "crash after a start",
}

func TestHistoriesFollowTheManual(t *testing.T) {
	harness.ReleaseTier(t)
	if dir, err := os.MkdirTemp("/dev/shm", "simulation"); err == nil { //nolint:usetesting // memory is faster; otherwise the disk has to do
		t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
		t.Setenv("TMPDIR", dir)
	}
	prepareCompression(t)
	seen, before := map[string]int{}, cpuTime(t)
	for seed := *firstSeed; seed < *firstSeed+*histories; seed++ {
		passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				defer w.close()
				for range *length {
					w.step()
				}
				w.drain()
				for situation := range w.seen {
					seen[situation]++
				}
			})
		})
		if !passed {
			t.Fatalf("history %d failed after %.1f s of CPU time; repeat it with -simulation.seed %[1]d -simulation.count 1", seed, (cpuTime(t) - before).Seconds())
		}
	}
	t.Logf("%.0f histories of %d steps per minute of CPU time", float64(*histories)/(cpuTime(t)-before).Minutes(), *length)
	for _, situation := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%5d with: %s", seen[situation], situation)
	}
	for _, situation := range situations {
		if seen[situation] == 0 && *histories >= defaultHistories {
			t.Errorf("expected a history with: %s", situation)
		}
	}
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

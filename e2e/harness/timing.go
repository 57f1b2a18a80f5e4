package harness

import (
	"flag"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
)

var latency = flag.Bool("latency", false, "enforce the latency targets, which needs an idle machine (make bench NAME=latency)")

// MeasuresLatency reports whether the tests run as the latency benchmark.
func MeasuresLatency() bool { return *latency }

// LatencyLimit returns how long something with a latency target may take. Elapsed time depends on
// the machine's load, so only the benchmark gets the target. Tests get a generous timeout.
func LatencyLimit(target time.Duration) time.Duration {
	if *latency {
		return target
	}

	return max(target, testwait.Timeout)
}

// WithEnoughTime is for a scenario that must wait out a period, such as a task's timeout, within
// which some work has to be done. It calls try with longer periods until try reports that the work
// was done, and fails the test if a minute is not enough. Only a busy machine waits that long.
func WithEnoughTime(t *testing.T, expected string, try func(seconds int) bool) {
	t.Helper()
	for _, seconds := range []int{2, 10, 60} {
		if try(seconds) {
			return
		}
		t.Logf("%d s was not enough for %s", seconds, expected)
	}

	t.Fatalf("expected %s within a minute", expected)
}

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

// WithEnoughTime is testwait.LongEnough for the timeouts of playbooks. They are in whole seconds,
// and start at two because the work includes starting programs.
func WithEnoughTime(t *testing.T, expected string, try func(seconds int) bool) {
	t.Helper()
	testwait.LongEnough(t, expected, func(timeout time.Duration) bool {
		return try(2 * int(timeout.Seconds()))
	})
}

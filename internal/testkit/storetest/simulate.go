package storetest

import (
	"testing"
	"testing/synctest"
	"time"
)

// Simulate runs a test that uses Open in simulated time, so that no timeout expires because the
// machine is slow. The clock starts at the real time, which files and the database also use. It
// stands still while a goroutine waits for a process.
//
// If OnPostgres, the test runs in real time, because a goroutine always waits on a socket.
func Simulate(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if OnPostgres() {
		test(t)
		return
	}

	start := time.Now().Round(0) // without the monotonic reading
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start)) // the simulated clock begins in the year 2000
		test(t)
	})
}

// Package cputime lets tests limit the cost of an operation regardless of the machine's load.
package cputime

import (
	"syscall"
	"testing"
	"time"
)

// Used returns the CPU time of this process so far. It includes that of parallel tests.
func Used(t testing.TB) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

package runner

import (
	"testing"
	"time"
)

func TestJobLimit(t *testing.T) {
	for seconds, want := range map[int64]time.Duration{1: 1, 5: 5, 6: 10, 10: 10, 11: 15} {
		if got := jobLimit(seconds, false); got != want*time.Second {
			t.Errorf("a job of %d s is killed after %v", seconds, got)
		}
	}
	if got := jobLimit(6, true); got != 6*time.Second {
		t.Errorf("a polled job is killed after %v", got)
	}
}

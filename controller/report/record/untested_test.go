package record

import (
	"slices"
	"testing"
)

func TestLockoutWarningsOutlastLaterTimers(t *testing.T) {
	b := Builder{out: &Report{}}
	b.reversal(&Lockout{Host: "a", State: LockoutDisarmed, Warnings: []string{"port"}})
	b.reversal(&Lockout{Host: "b", State: LockoutDisarmed, Warnings: []string{"port"}})
	b.reversal(&Lockout{Host: "a", State: LockoutDisarmed})
	if got := b.out.Untested["port"]; !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("expected both hosts, got %q", got)
	}
}

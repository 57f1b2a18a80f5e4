package redact

import (
	"strings"
	"testing"
)

func TestOrdinaryLinesOfADiffAreCheap(t *testing.T) {
	const lines = 1000
	diff := strings.Repeat("+Timeout = 30 # seconds\n", lines)
	if got := testing.AllocsPerRun(3, func() { Unplanned(nil).Diff(diff) }); got > 2.1*lines {
		t.Errorf("%d lines take %.0f allocations", lines, got)
	}
}

package task

import (
	"strings"
	"testing"
)

func TestSkippedOnceEffect(t *testing.T) {
	for _, register := range []string{"", "migration"} {
		got := skippedOnceEffect(register, false)
		if namesResult := strings.Contains(got, "'"+register+"' as skipped"); namesResult != (register != "") {
			t.Errorf("register %q: got %q", register, got)
		}
	}
}

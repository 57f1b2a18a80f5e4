package task

import (
	"strings"
	"testing"
)

func TestSkippedOnceEffect(t *testing.T) {
	for _, isHandler := range []bool{false, true} {
		for _, register := range []string{"", "migration"} {
			got := skippedOnceEffect(isHandler, register, false)
			namesHandler := strings.Contains(got, "does not stay due")
			namesResult := strings.Contains(got, "'"+register+"' as skipped")
			if namesHandler != isHandler || namesResult != (register != "") {
				t.Errorf("handler %t, register %q: got %q", isHandler, register, got)
			}
		}
	}
}

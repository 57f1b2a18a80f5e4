package record

import (
	"fmt"
	"strings"
	"testing"
)

func TestStatsAreBounded(t *testing.T) {
	custom := fmt.Sprintf(`{"_run": {"long": %q}`, strings.Repeat("x", maxStatBytes))
	for i := range maxStats + 9 {
		custom += fmt.Sprintf(`, "web%d": {"n": 1}`, i)
	}
	s := boundedStats([]byte(custom + "}"))
	if list := s.List(); len(list) != maxStats || s.Omitted != 10 || !strings.HasSuffix(list[0].Value, "bytes more)") {
		t.Errorf("expected %d values, the first one cut, and 10 omitted; got %d and %d", maxStats, len(list), s.Omitted)
	}
	if line := s.Line(2000); len(line) > 2100 || !strings.Contains(line, ` web0:n="1" `) || !strings.HasSuffix(line, " more)") {
		t.Errorf("expected a line of about 2000 bytes, got %s", line)
	}
}

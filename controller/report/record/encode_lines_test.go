package record

import (
	"slices"
	"strings"
	"testing"

	"volant/internal/py/value"
)

func TestLinesEndWhereTheirTextDoes(t *testing.T) {
	lines := slices.Repeat([]string{strings.Repeat("x", 63)}, 3000)
	result := value.DictOf("stdout", strings.Join(lines, "\n"), "stdout_lines", value.Strings(lines...))
	for short, want := range map[bool]string{true: "... (1976 items more)", false: lines[0]} {
		kept := decode((&Secrets{}).bodyWith(result, short)).(*value.Dict).Lookup("stdout_lines").(*value.List)
		if last := kept.Items[kept.Len()-1]; last != want {
			t.Errorf("short %v: the last of %d lines is %q, want %q", short, kept.Len(), last, want)
		}
	}
}

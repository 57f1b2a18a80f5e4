package py

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/internal/testkit/cputime"
)

func TestFnmatchMatchesPython(t *testing.T) {
	for _, tt := range []struct {
		pattern, name string
		want          bool
	}{
		{"a*", "abc", true},
		{"*c", "abc", true},
		{"a?c", "aéc", true},
		{"a[bd]c", "abc", true},
		{"a[!bd]c", "abc", false},
		{"a[a-c]c", "abc", true},
		{"[", "[", true},
		{"[]]x", "]x", true},
		{"[!]]x", "]x", false},
		{"a", "ab", false},
		{"", "", true},
		{"?", "", false},
		{"*a*b", "xaab", true},
		{"*a*b", "xaabc", false},
		{"a*", "a/b", true},
		{`a\b`, `a\b`, true},
		{"é*", "éa", true},
		{"*", "", true},
	} {
		if got := Fnmatch(tt.pattern, tt.name); got != tt.want {
			t.Errorf("Fnmatch(%q, %q) = %v", tt.pattern, tt.name, got)
		}
	}
	begin := cputime.Used(t)
	if Fnmatch(strings.Repeat("*a", 50)+"b", strings.Repeat("a", 5000)) {
		t.Error("expected no match without the last letter")
	}
	if used := cputime.Used(t) - begin; used > 5*time.Second {
		t.Errorf("many stars used %v of CPU time, expected at most 5s", used)
	}
}

func TestSplitLinesMatchesPython(t *testing.T) {
	const text = "a\r\nb\rc\vd\u2028e\x1cf\u0085\n"
	if got := SplitLines(text, false); !slices.Equal(got, []string{"a", "b", "c", "d", "e", "f", ""}) {
		t.Errorf("%q", got)
	}
	if got := SplitLines(text, true); strings.Join(got, "") != text || len(got) != 7 {
		t.Errorf("%q", got)
	}
	if got := SplitByteLines("a\r\n\nb\vc\r"); !slices.Equal(got, []string{"a", "", "b\vc"}) {
		t.Errorf("%q", got)
	}
	if got := KeepByteLines([]byte("a\r\n\nb\vc\r")); string(bytes.Join(got, []byte("|"))) != "a\r\n|\n|b\vc\r" {
		t.Errorf("%q", got)
	}
	if got := SplitLines("", true); got != nil {
		t.Errorf("%q", got)
	}
}

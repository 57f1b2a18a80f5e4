package check

import (
	"testing"
)

func TestConstantAcceptsOnlyLiterals(t *testing.T) {
	for text, want := range map[string]bool{
		"1": true, "'a' == 'b'": true, "[]": true, "{}": true, "not none": true, "'it''s'": true, "1 in [1, 2]": true,
		"x": false, "'a' | bool": false, "x.y": false, "range(3)": false, "{{ x }}": false, "a1": false,
	} {
		if got := constant(text); got != want {
			t.Errorf("constant(%q) is %v", text, got)
		}
	}
}

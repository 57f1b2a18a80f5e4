package main

import (
	"strings"
	"testing"
)

func TestCompareRejectsEmptyOptions(t *testing.T) {
	for _, option := range []string{"--ansible", "--limit"} {
		_, errs, code := ownWith(t, nil, t.TempDir(), "compare", "site.yml", option, "")
		if want := option + " is empty"; code != 2 || !strings.Contains(errs, want) {
			t.Errorf("want the exit code 2 and %q, got %d: %s", want, code, errs)
		}
	}
}

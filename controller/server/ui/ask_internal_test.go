package ui

import "testing"

func TestLimitForRejectsPatterns(t *testing.T) {
	for name, want := range map[string]string{"db1": "web1,db1", "fe80::1": "web1,fe80::1", "!db1": "", "db*": "", "db1,db2": "", "~db": "", "@file": ""} {
		if got := limitFor([]string{"web1", name}); got != want {
			t.Errorf("the limit for web1 and %q is %q, want %q", name, got, want)
		}
	}
}

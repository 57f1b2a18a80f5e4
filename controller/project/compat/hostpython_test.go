package compat

import (
	"strings"
	"testing"
)

func TestInterpretersFitBehaviorAndCore(t *testing.T) {
	const generic = " /usr/bin/python3 python3"
	for _, c := range []struct{ behavior, core, want string }{
		{"2.19", "", "13 12 11 10 9 8" + generic},
		{"2.19", "2.19.15", "13 12 11 10 9 8" + generic},
		{"2.20", "2.20.10", "14 13 12 11 10 9" + generic},
		{"2.21", "2.21.6", "14 13 12 11 10 9" + generic},
		{"2.22", "2.22.0", "15 14 13 12 11 10 9" + generic},
		{"2.19", "2.22.0", "13 12 11 10 9" + generic},
		{"2.22", "2.19.15", "13 12 11 10 9" + generic},
		{"2.19", "2.16.20", "13 12 11 10 9 8" + generic + " 7 6 /usr/libexec/platform-python"},
	} {
		if got := strings.ReplaceAll(strings.Join(Of(c.behavior).Interpreters(c.core), " "), "python3.", ""); got != c.want {
			t.Errorf("behavior %s with ansible-core %q: got %s, want %s", c.behavior, c.core, got, c.want)
		}
	}
}

func TestAutoLegacyDiscoversUntil220(t *testing.T) {
	for version, want := range map[string]bool{"2.19": true, "2.20": true, "2.21": false, "2.22": false} {
		if b := Of(version); b.Discovers("auto_legacy") != want || !b.Discovers("auto_silent") || b.Discovers("automation-python") {
			t.Errorf("%s: want discovery for auto_silent, none for a program, and %v for auto_legacy", version, want)
		}
	}
}

package compat

import "testing"

func TestOfSelectsTheClosestSeries(t *testing.T) {
	for _, c := range []struct{ version, series, release string }{
		{"", "2.19", "2.19.15"},
		{"junk", "2.19", "2.19.15"},
		{"2.16.20", "2.19", "2.19.15"},
		{"2.19.12", "2.19", "2.19.12"},
		{"2.21", "2.21", "2.21.6"},
		{"2.22.0rc1", "2.22", "2.22.0rc1"},
		{"2.23.0.dev0", "2.22", "2.22.0"},
		{"3.0.0", "2.22", "2.22.0"},
	} {
		if b := Of(c.version); b.String() != c.series || b.Release() != c.release {
			t.Errorf("Of(%q) is %s (%s), want %s (%s)", c.version, b, b.Release(), c.series, c.release)
		}
	}
}

func TestOnlyNamedSelectsOldSeries(t *testing.T) {
	for version, want := range map[string]string{"": "2.19", "auto": "2.19", "2.15": "2.19", "2.16": "2.16", "2.18.3": "2.18", "2.21": "2.21"} {
		b := Named(version)
		if b.String() != want || b.Has(ResultsKeepTypes) != (want >= "2.19") || b.ForHosts().String() != max(want, "2.19") {
			t.Errorf("Named(%q) is %s, and %s for hosts; want %s, and at least 2.19 for hosts", version, b, b.ForHosts(), want)
		}
	}
}

func TestSwitchIsOnFromItsVersion(t *testing.T) {
	for version, want := range map[string]bool{"2.16": false, "2.20": false, "2.21": true, "2.22": true, "2.30": true} {
		if got := Of(version).Has(21); got != want {
			t.Errorf("a switch of 2.21 under %s is %v, want %v", version, got, want)
		}
	}
}

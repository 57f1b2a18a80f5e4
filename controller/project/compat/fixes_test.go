package compat

import "testing"

func TestFixIsInItsPatchReleasesAndLaterSeries(t *testing.T) {
	for release, want := range map[string]bool{
		"": false, "2.16.20": false, "2.19.12": false, "2.19.15": true, "2.19.16rc1": true, "2.20.10": false,
		"2.21.5": false, "2.21.6": true, "2.22": true, "2.22.0rc1": true, "2.23.0": true,
	} {
		if got := GitArgumentLists.In(release); got != want {
			t.Errorf("In(%q) = %v, want %v", release, got, want)
		}
	}
}

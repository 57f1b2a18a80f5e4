package system

import (
	"testing"

	"volant/hostagent/undo/resource"
)

func TestOnlyADependencyThatLostItsMarkCountsAsManual(t *testing.T) {
	const apt = "Package: lib\nArchitecture: i386\nAuto-Installed: 1\n\nPackage: rsync\nArchitecture: amd64\nAuto-Installed: 0\n"
	const dnf = "[packages]\n\"lib.noarch\" = {reason=\"Dependency\"}\n\"rsync.noarch\" = {reason=\"User\"}\n"
	marks := parseDependencies(apt, dnf)
	dependency := resource.State{Extra: encode(map[string]string{dependencyKey: "yes"})}
	for name, want := range map[string]bool{"lib": false, "lib:i386": false, "lib.noarch": false, "rsync": true, "rsync.noarch": true} {
		if got := marks.MarkedManual(name, dependency); got != want {
			t.Errorf("%s: expected manual = %t", name, want)
		}
	}
	if marks.MarkedManual("rsync", resource.State{}) || Dependencies(nil).MarkedManual("rsync", dependency) {
		t.Error("expected no verdict without the earlier or the present marks")
	}
}

package lock

import (
	"testing"

	"volant/e2e/harness"
)

func TestUpgradeMovesOnlyWhatItNames(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSources(t)
	_, u := lockedProject(t, s)
	s.publish("1.1.0")

	u.refused(t, "lock --upgrade acme.missing", "acme.missing")

	u.run(t, "lock --upgrade acme.web app acme-util")
	want := versions("1.0.0")
	want["acme.web"], want["app"], want["acme-util"] = "1.1.0", "1.1.0", "1.1.0"
	u.run(t, play+" --locked").wantVersions(t, want)

	u.run(t, "lock --upgrade")
	u.run(t, play+" --locked").wantVersions(t, versions("1.1.0"))

	u.run(t, "lock --prune")
	if found := u.environments(t); len(found) != 1 {
		t.Errorf("expected only the environment of the current lock to stay, got %v", found)
	}
}

package lock

import (
	"strings"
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

	t.Run("a conflict names both requirements and changes nothing", func(t *testing.T) {
		locked := u.read(t, "volant.lock")
		s.galaxy.PublishCollection("acme.db", "1.0.0", map[string]string{"acme.base": "<1.1.0"}, nil)
		u.edit(t, "collections/requirements.yml", "collections: [acme.db, {name: acme.base, version: '>=1.1.0'}]\n")
		u.edit(t, "roles/requirements.yml", "")
		p := u.start(t, "lock").wait(t, false, "acme.base:>=1.1.0", "acme.base:<1.1.0")
		if strings.Contains(p.output(), "--pre") || u.read(t, "volant.lock") != locked {
			t.Errorf("expected the same lock, and no advice about options of ansible-galaxy:\n%s", p.output())
		}
	})

	u.run(t, "lock --prune")
	if found := u.environments(t); len(found) != 1 {
		t.Errorf("expected only the environment of the current lock to stay, got %v", found)
	}
}

package requests_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestSpecStoresTheCoreBehavior(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs: {site: {playbook: site.yml}}\n")
		e.Projects.Program = filepath.Join(t.TempDir(), "volant")
		installed := filepath.Join(t.TempDir(), "installed")
		script := "#!/bin/sh\necho \"volant 1 (protocol 1, follows ansible-core $(cat '" + installed + "'))\"\n"
		must(t, os.WriteFile(e.Projects.Program, []byte(script), 0o700), os.WriteFile(installed, []byte("2.21.6"), 0o600)) //nolint:gosec // a program
		if q := worktest.Ask(ana, t, e, model.Options{}); strings.Contains(q.Encode(), "core_behavior") {
			t.Errorf("want the default left out, so that digests stay the same: %s", q.Encode())
		}
		var q *model.Request
		for _, c := range [][2]string{{"2.22", "2.22"}, {"auto", "2.21"}} {
			e.Edit(t, "ansible.cfg", "[volant]\ncore_behavior = "+c[0]+"\n")
			if q = worktest.Ask(ana, t, e, model.Options{}); q.Definition.CoreBehavior != c[1] {
				t.Errorf("core_behavior = %s is stored as %q, want %s", c[0], q.Definition.CoreBehavior, c[1])
			}
		}
		must(t, os.WriteFile(installed, []byte("2.22.0"), 0o600))
		if _, _, err := e.Requests.Admit(t.Context(), q); err == nil || !strings.Contains(err.Error(), "has changed") {
			t.Errorf("got %v after an upgrade of ansible-core, want the request refused", err)
		}
	})
}

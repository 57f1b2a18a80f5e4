package lock

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/inspect/compare"
	"volant/e2e/harness"
)

// testCompareUsesInstalledCopies gives the user of a locked project an ansible-playbook with other
// copies of a role and of a collection.
func testCompareUsesInstalledCopies(t *testing.T, locked *user) {
	team, u := t.TempDir(), *locked
	write(t, team, files{
		"roles/acme.motd/meta/.galaxy_install_info": "version: 0.9.0\n",
		"roles/acme.motd/tasks/main.yml":            "- {name: only installed, debug: }\n" + report("acme.motd", "1.0.0"),

		"ansible_collections/acme/base/MANIFEST.json":               `{"collection_info": {"version": "0.9.0"}}`,
		"ansible_collections/acme/base/roles/report/tasks/main.yml": "\n\n" + report("acme.base", "0.9.0"),

		"play/site.yml": "- {hosts: localhost, gather_subset: ['!all', '!min', env], roles: [acme.base.report, acme.tools.report, acme.motd, app]}\n",
	})
	u.env = append(slices.Clone(u.env), "ANSIBLE_ROLES_PATH="+team+"/roles", "ANSIBLE_COLLECTIONS_PATH="+team,
		"LC_ALL=C.UTF-8", "PATH="+filepath.Join(harness.Reference(t), "bin")+":/usr/bin:/bin")
	p := u.start(t, "compare", team+"/play/site.yml", "--format", "json").wait(t, false)
	var r compare.Report
	if err := json.Unmarshal(p.stdout.Bytes(), &r); err != nil || r.Sources == nil {
		t.Fatalf("expected a report with sources: %v\n%s", err, p.output())
	}
	got := []string{"Python " + r.Sources.Python}
	for _, s := range r.Sources.Parts {
		if s.From != compare.FromLock {
			got = append(got, fmt.Sprint(s.Name, " ", s.Version, " ", s.LockedVersion, " ", s.ContentDiffers))
		}
	}
	for _, d := range r.Differences {
		got = append(got, fmt.Sprint(d.Kind, " at line ", d.Line, ": ", d.Task))
	}
	want := []string{
		"Python installed", "acme.motd 0.9.0 1.0.0 true", "acme.base 0.9.0 1.0.0 true",
		"arguments at line 1: acme.base.report : debug", "flow at line 1: only installed",
	}
	if diff := cmp.Diff(want, got); diff != "" || r.Tasks.Same+r.Tasks.PartlySame != 4 {
		t.Errorf("expected four equal tasks and these findings (-want +got):\n%s\n%s", diff, p.output())
	}
}

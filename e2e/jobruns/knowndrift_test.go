package jobruns_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRolloutSaysWhichDriftItTakesBack(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "jobs: {site: {inventory: hosts, playbook: site.yml, rollout: {waves: [1, {approve: leads}, 100%], bake: 0s}}}\n",
		"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - {name: Configure, copy: {content: good, dest: "WORK/{{ inventory_hostname }}", mode: "0644"}, notify: Restart the database}
  handlers:
    - {name: Restart the database, copy: {content: "{{ now() }}", dest: "WORK/restart", mode: "0644"}}
`,
	})
	s.says("/jobs", "/jobs/infra/site")
	volant := s.commandLine()
	edit := func(host string) {
		if err := os.WriteFile(filepath.Join(s.work, host), []byte("by hand"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	warning := func(host string) string {
		return fmt.Sprintf(`takes back drift: "Configure" on %s. It then runs "Restart the database" on %[1]s.`, host)
	}
	for _, host := range []string{"h1", "h2"} {
		if out := volant("playbook infra/site --limit "+host, 0); strings.Contains(out, "drift") {
			t.Errorf("expected no warning about a new host:\n%s", out)
		}
	}

	edit("h2")
	volant("playbook infra/site --check --limit h2", 0)
	s.says("/hosts/h2", "Drifted")
	_, refusal := s.fixture.api("ana", "/api/v2/jobs/infra/site/launch", map[string]any{"refuse_warnings": true, "limit": "h2"})
	expectTexts(t, "a launch that refuses warnings", refusal, `"status":412`, "takes back drift")
	if out := volant("playbook infra/site --limit h1", 0); strings.Contains(out, "drift") {
		t.Errorf("expected no warning about a host outside the limit:\n%s", out)
	}
	before, _, _ := strings.Cut(volant("playbook infra/site --limit h2", 0), "TASK [")
	expectTexts(t, "the output before the first task", before, "Warning: This also "+warning("h2"))

	edit("h1") // only the plan finds these, and the first wave repairs h1
	edit("h2")
	id := s.launch("site", "{}")
	s.reaches(id, "awaiting_approval")
	s.says(fmt.Sprint("/pipelines/", id), strings.ReplaceAll(warning("h2"), `"`, "&#34;"))
}

package jobruns_test

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

func TestEditDuringAnApprovedRunHasNoEffect(t *testing.T) {
	f, out := newFixture(t), t.TempDir()
	_, page := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	f.join("ben", harness.ServerInvitation(page))
	f.write(map[string]string{
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, approve: leads}}\n",
		"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - {name: Wait, wait_for: {path: ` + out + `/edited}}
    - include_tasks: later.yml
    - debug: {msg: "{{ lookup('password', 'credentials/db') | length }}"}
    - {copy: {content: by run, dest: "{{ playbook_dir }}/motd.j2"}, delegate_to: localhost}
`,
		"later.yml": "- template: {src: motd.j2, dest: " + out + "/motd}\n",
		"motd.j2":   "approved {{ template_fullpath }}\n",
	})
	f.says("/jobs/infra/site", "site.yml")
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.post("ben", at+"/approve", nil)
	f.during(at, "Wait")

	f.write(map[string]string{"later.yml": "- copy: {content: edited, dest: " + out + "/motd}\n", "motd.j2": "edited\n"})
	write(t, filepath.Join(out, "edited"), "")
	f.says("/api/v2"+at, `"status":"finished"`)
	if text, err := os.ReadFile(filepath.Join(out, "motd")); !strings.HasPrefix(string(text), "approved") {
		t.Errorf("expected the approved content, got %q and %v", text, err)
	}
	if _, err := os.Stat(filepath.Join(f.project, "credentials", "db")); err != nil {
		t.Errorf("expected the generated password in the project: %v", err)
	}
	if text, err := os.ReadFile(filepath.Join(f.project, "motd.j2")); string(text) != "edited\n" {
		t.Errorf("expected the project to keep the edit, got %q and %v", text, err)
	}
	f.says("/api/v2"+at, "changed both by the run and in the project")
	f.says(at, "changed both by the run and in the project")
}

func TestPointerInADirectoryRefusesTheRequest(t *testing.T) {
	f := newFixture(t)
	f.write(map[string]string{
		"volant.yml":     "jobs: {site: {playbook: site.yml, inventory: hosts, approve: leads}}\n",
		"site.yml":       "- hosts: all\n",
		".gitattributes": "*.bin filter=lfs\n",
		"app.bin":        "version https://git-lfs.github.com/spec/v1\noid sha256:a\nsize 9\n",
	})
	f.says("/jobs/infra/site", "site.yml")
	if at, page := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}}); !strings.Contains(page, "app.bin is a Git LFS pointer") {
		t.Errorf("expected a refusal, got %s:\n%s", at, page)
	}
}

package guides

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"volant/controller/server/setup/jobs"
	"volant/e2e/harness"
)

func TestAWXGuide(t *testing.T) {
	t.Parallel()
	s := newShell(t, harness.ProjectWith(t, nil))
	export, err := os.ReadFile("testdata/server/export.json")
	if err != nil {
		t.Fatal(err)
	}
	s.write("export.json", string(export))
	s.write("patch.yml", "- hosts: all\n  tasks: [{ping: }]\n")
	p := s.open("moving-from-awx.md")
	p.through("volant serve convert", 0)
	s.must("volant serve check server.yml")
	p.rest()
}

// The guide promises that encrypted values still work, so a run must see what it saw in AWX.
func TestEncryptedImportKeepsItsValues(t *testing.T) {
	t.Parallel()
	s := newShell(t, harness.ProjectWith(t, nil))
	s.write("export.json", `{
		"inventory": [{"name": "i", "related": {"hosts": [{"name": "h", "variables": "{ansible_connection: local, pin: 4711, own: '{{ x }}!'}"}]}}],
		"job_templates": [{"name": "t", "playbook": "site.yml", "project": {"name": "p"}, "inventory": {"name": "i"},
			"extra_vars": "{x: hunter2, target: all, size: 4096, dsn: '{{ inventory_hostname }}:pw', users: [{name: ana}]}"}]}`)
	s.write("site.yml", `- hosts: "{{ target }}"
  gather_facts: false
  tasks:
    - assert: {that: [x == 'hunter2', size == 4096, "dsn == 'h:pw'", "users[0].name == 'ana'", pin == 4711, own == 'hunter2!']}
`)
	s.write("groups.yml", "{plugin: constructed, groups: {made: true}}\n")
	s.must("git init -q . && volant serve convert export.json . && rm export.json && git add .")
	if out := s.must("git ls-files; git grep -c hunter2 -- volant.yml imported-inventories; stat -c %a imported-secrets/*"); strings.Contains(out, "imported-secrets") ||
		strings.Contains(out, ":") || !strings.HasSuffix(out, "600\n") {
		t.Errorf("expected git to have no password, and its file to be private:\n%s", out)
	}

	file, mistakes, err := jobs.Read(strings.TrimSpace(s.must("pwd -P")))
	if err != nil || len(mistakes) > 0 {
		t.Fatal(err, mistakes)
	}
	vars, err := json.Marshal(file.Jobs[0].Vars) // as the server passes them
	if err != nil {
		t.Fatal(err)
	}
	s.write("vars.json", string(vars))
	const password = " --vault-id p-vault@imported-secrets/p-vault"
	s.must("volant vault encrypt groups.yml" + password) // like the settings of an inventory source
	if out := s.must("volant playbook site.yml -i imported-inventories/i.yml -i groups.yml -l made -e @vars.json" + password); !strings.Contains(out, "ok=1") {
		t.Errorf("expected the assertion to run:\n%s", out)
	}
}

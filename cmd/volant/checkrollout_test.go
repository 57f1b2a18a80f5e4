package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeTree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		mode := os.FileMode(0o600)
		if strings.HasPrefix(text, "#!") {
			mode = 0o700
		}
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestCheckWarnsAboutSplitJobs(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"volant.yml": "defaults: {playbook: site.yml, inventory: inv/hosts}\njobs:\n  whole: {}\n  sliced: {slices: 2}\n  waves: {rollout: {waves: [1, 100%]}}\n",
		"site.yml": `- hosts: all
  serial: 2
  roles: [web]
  tasks:
    - {file: {path: /a, state: touch}, run_once: true, register: ready}
    - {ping: {}, run_once: false, name: hostvars}
    - {ping: {}, when: "hostvars.db.ready"}
    - debug: {msg: "{{ hostvars[inventory_hostname].ready }} {{ peers }} {{ db }} hostvars"}
`,
		"inv/hosts":                     "web1\n",
		"inv/group_vars/all.yml":        "peers: '{{ hostvars.values() | map(attribute=\"ansible_fqdn\") }}'\n",
		"roles/web/tasks/main.yml":      "- template: src=a.j2 dest=/a\n",
		"roles/web/defaults/main.yml":   "unread: '{{ hostvars.db.ready }}'\ndb: '{{ hostvars.db.ready }}'\n",
		"roles/web/templates/a.j2":      "{% include 'b.j2' %}\n",
		"roles/web/templates/b.j2":      "{% include 'a.j2' %}\n{{ hostvars.db.ansible_facts.fqdn }}\n",
		"roles/web/templates/unused.j2": "{{ hostvars.db.ready }}\n",
	})
	want := []string{
		"inv/group_vars/all.yml:1:8: warning: jobs sliced, waves: hostvars reads the fact ansible_fqdn",
		"roles/web/defaults/main.yml:2:5: warning: jobs sliced, waves: hostvars reads the result ready",
		"roles/web/templates/b.j2:2:4: warning: jobs sliced, waves: hostvars reads the fact ansible_facts",
		"site.yml:2:11: warning: job sliced: serial keeps",
		`site.yml:5:7: warning: job sliced: run_once on "file" stops a slice`,
		"site.yml:7:24: warning: jobs sliced, waves: hostvars reads the result ready",
	}
	expectWarnings(t, dir, want...)
}

func TestCheckFindsAnInvalidVerifyPlaybook(t *testing.T) {
	for verify, valid := range map[string]bool{"- hosts: '{{ from_a_prompt }}'\n": true, "- hosts: all\n  task: []\n": false, "- [\n": false} {
		dir := writeTree(t, map[string]string{
			"volant.yml": "jobs: {site: {playbook: site.yml, verify: verify.yml}}\n", "site.yml": "- hosts: all\n", "verify.yml": verify,
		})
		out, code := called(t, "serve", "check", dir)
		if reported := code != 0 && strings.Contains(out, "verify.yml:"); reported == valid {
			t.Errorf("%q: expected valid=%t, got the exit code %d:\n%s", verify, valid, code, out)
		}
	}
}

func TestCheckComparesRolloutsWithSettings(t *testing.T) {
	project := writeTree(t, map[string]string{"site.yml": "- hosts: all\n", "volant.yml": `jobs:
  site:
    playbook: site.yml
    rollout:
      waves: [1, {approve: leads}, 100%]
      gates: [{name: up, query: up, min: 1}]
`})
	for settings, want := range map[string][]string{
		"": {`volant.yml:5:18: Job site: the team "leads"`, `volant.yml:6:15: Job site: gate "up"`},
		"groups: {leads: [ana]}\nprometheus: https://prometheus.example.com\n": nil,
	} {
		data := writeTree(t, map[string]string{"server.yml": settings + "projects: {p: {path: " + project + "}}\n"})
		for _, args := range [][]string{{data}, {project, "--dir", data}} {
			out, code := called(t, append([]string{"serve", "check"}, args...)...)
			if (code == 5) != (want != nil) || want == nil && code != 0 {
				t.Errorf("%q: exit code %d, want errors %q:\n%s", args, code, want, out)
			}
			for _, text := range want {
				if !strings.Contains(out, text) {
					t.Errorf("%q: got %q, want %q", args, out, text)
				}
			}
		}
	}
}

func TestInventoryDomains(t *testing.T) {
	dir := writeTree(t, map[string]string{"hosts": `[a]
web1 rack=7
[b1]
web2 rack="{{ inventory_hostname }}-rack"
web1
[b:children]
b1
[zone:children]
a
b
[other]
web3
`})
	for by, want := range map[string]string{"rack": `{"web1":["7"],"web2":["web2-rack"]}`, "zone": `{"web1":["a","b"],"web2":["b"]}`, "other": "{}"} {
		if out, code := called(t, "inventory", "-i", filepath.Join(dir, "hosts"), "--list", "--domains", by); code != 0 || strings.TrimSpace(out) != want {
			t.Errorf("%s: got %s, exit code %d, want %s", by, out, code, want)
		}
	}
}

package ui_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestJobPages: the list has the next scheduled time, and the selected hosts also apply to an ad hoc command.
func TestJobPages(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"site.yml": "- hosts: all\n",
		"volant.yml": "adhoc: {}\njobs:\n  site: {playbook: site.yml, schedules: [{every: 10m, check: true}]}\n" +
			"  leap: {playbook: site.yml, schedules: [{cron: 0 3 29 2 *, zone: UTC}]}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := newSite(t, dir)
	for path, want := range map[string]string{
		"/jobs":                         `next"><time`,
		"/jobs/infra/leap":              " 29 Feb 20", // with its year
		"/jobs/infra/site":              "every 10 min</span>",
		"/jobs/infra/adhoc?limit=h2,h3": `name="pattern" value="h2,h3"`,
		"/ask":                          "a fact gathered by <code>setup</code>",
	} {
		if page := s.get(path, http.StatusOK); !strings.Contains(page, want) {
			t.Errorf("%s does not have %q:\n%s", path, want, page)
		}
	}
}

func TestJobPageShowsDefinitionWithoutSecrets(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"site.yml": "- hosts: all\n",
		"staging":  "web1\n",
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: staging, ssh_key: deploy, push: main, notify: [ops, chat],\n" +
			"    vars: {port: 8080, db_password: hunter22}}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	page := newSite(t, dir).get("/jobs/infra/site", http.StatusOK)
	for label, value := range map[string]string{
		"Inventories": "staging", "SSH key": "deploy", "Runs on a push to": "main", "Notification targets": "ops, chat", "Variable port": "8080",
	} {
		if !strings.Contains(page, label+`</th><td class="mono spec">`+value+"<") {
			t.Errorf("want the row %s: %s in:\n%s", label, value, page)
		}
	}
	if strings.Contains(page, "hunter22") {
		t.Error("want db_password masked, got its value")
	}
}

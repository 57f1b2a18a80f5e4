package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCheckServerSettings checks the manual's LDAP examples, with and without errors.
func TestCheckServerSettings(t *testing.T) {
	example := func(page string) string {
		manual, err := os.ReadFile("../../" + page)
		found := regexp.MustCompile("(?s)```yaml\n(ldap:.*?)```").FindAllStringSubmatch(string(manual), -1)
		if err != nil || len(found) != 1 {
			t.Fatalf("%s: expected one LDAP example, got %d and %v", page, len(found), err)
		}
		return strings.ReplaceAll(found[0][1], "/etc/volant/", "")
	}
	openLDAP, activeDirectory := example("docs/access.md"), example("docs/reference/single-sign-on.md")
	dir := t.TempDir()
	for _, c := range []struct {
		settings, want string
		code           int
	}{
		{openLDAP, "no errors", 0},
		{openLDAP + "  user_filter: (uid\n", "server.yml:10:16: ldap.user_filter", 5},
		{strings.Replace(activeDirectory, "  ca_file: corp-ca.pem\n", "", 1), "no errors", 0},
		{activeDirectory, "reading ldap.ca_file", 5},
	} {
		for name, text := range map[string]string{"server.yml": c.settings, "ldap-password": "secret\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, path := range []string{dir, filepath.Join(dir, "server.yml")} {
			if out, code := called(t, "serve", "check", path); code != c.code || !strings.Contains(out, c.want) {
				t.Errorf("%s: exit code %d, %q; want %d, %q", c.settings, code, out, c.code, c.want)
			}
		}
	}
}

func TestCheckRefusesARestrictedTarget(t *testing.T) {
	dir := t.TempDir()
	const refusal = `volant.yml:2:1: Job site: the project blog may not use the notification target "pager"`
	for projects, want := range map[string]int{"": 0, ", projects: [blog]": 0, ", projects: [shop]": 5} {
		for name, text := range map[string]string{
			"server.yml": "projects: {blog: {path: .}, shop: {path: shop}}\nnotify: {pager: {webhook: {secret: url}" + projects + "}}\n",
			"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts, notify: [pager]}\n", "site.yml": "[]\n", "hosts": "",
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, path := range []string{dir, filepath.Join(dir, "server.yml")} {
			if out, code := called(t, "serve", "check", path); code != want || strings.Contains(out, refusal) != (want != 0) {
				t.Errorf("%q: expected the exit code %d, got %d: %s", projects, want, code, out)
			}
		}
	}
}

package playbooks

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
)

func TestCauseHasOnlyTheErrorOfTheInventorysOwnPlugin(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, text, want string }{
		{"hosts.yml", "all:\n  hosts: [a]\n", `. Invalid "hosts" entry`},
		{"hosts.yml", "all:\n  hosts: a: b\n", "hosts.yml:2)"},
		{"hosts.yml", "plugin: absent\n", "unknown plugin 'absent'"},
		{"hosts", "all:\n  hosts: [a]\n", `. Invalid "hosts" entry`},
		{"hosts", "[web:kids]\na\n", "unknown type: kids"},
	} {
		l := harness.ProjectWith(t, map[string]string{c.name: c.text, "site.yml": "- hosts: all\n"})
		out, _ := l.Run(time.Minute, "volant", "playbook", "-i", c.name, "site.yml")
		dir := record.Dir(filepath.Join(l.Home, "state", "records"))
		id, err := dir.Find("last")
		if err != nil {
			t.Fatal(err, out)
		}
		report, err := dir.Read(id)
		if err != nil {
			t.Fatal(err)
		}
		summary, details, _ := strings.Cut(report.Cause(), "\n")
		if !strings.Contains(summary, c.want) || strings.Contains(summary, "' plugin") || strings.Contains(details, "plugin") {
			t.Errorf("%q: expected only the error with %q, got:\n%s", c.text, c.want, report.Cause())
		}
	}
}

package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestFailedTimer: the units that users get as examples tell of a run that failed, and why.
func TestFailedTimer(t *testing.T) {
	l := harness.ParallelHost(t)
	root := filepath.Join(l.Dir, "hosts", "h1", "root")
	harness.Must(t, nil, "cp", filepath.Join(l.Bin, "volant"), root+"/usr/local/bin/")
	for _, unit := range []string{"volant-site.service", "volant-notify@.service"} {
		text, err := os.ReadFile(filepath.Join(harness.Root(t), "contrib", unit))
		if err != nil {
			t.Fatal(err)
		}
		own := strings.NewReplacer("User=deploy", "User=root", "/srv/ansible", "/srv", "-i inventory ", "").Replace(string(text))
		if err := os.WriteFile(filepath.Join(root, "etc/systemd/system", unit), []byte(own), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{
		"srv/site.yml":       "- {hosts: localhost, gather_facts: false, tasks: [{name: Count the backups, command: sh -c 'echo none; exit 3'}]}\n",
		"usr/local/bin/mail": "#!/bin/sh\n(printf '%s\\n' \"$@\"; cat) > /srv/part && mv /srv/part /srv/mail\n",
	} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if out, code := l.Exec("h1", "systemctl daemon-reload && systemctl start volant-site.service"); code == 0 {
		t.Errorf("the service is well: %s", out)
	}
	l.Eventually("h1", "grep -q 'volant-site failed on' /srv/mail && grep -q 'Count the backups' /srv/mail && echo told", "told")
}

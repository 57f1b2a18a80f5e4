package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestPackageScriptsHonorPolicy runs the scripts with a systemctl that prints its arguments.
func TestPackageScriptsHonorPolicy(t *testing.T) {
	for _, c := range []struct{ script, argument, policy, want string }{
		{"postinstall.sh", "configure", "", "daemon-reload\ntry-restart volant.service\n"},
		{"postinstall.sh", "configure", "exit 104", "daemon-reload\ntry-restart volant.service\n"},
		{"postinstall.sh", "configure", `[ "$*" != "volant.service restart" ] || exit 101`, "daemon-reload\n"},
		{"preremove.sh", "remove", "", "disable -q --now volant.service\n"},
		{"preremove.sh", "0", "exit 0", "disable -q --now volant.service\n"},
		{"preremove.sh", "remove", `[ "$*" != "volant.service stop" ] || exit 101`, "disable -q volant.service\n"},
		{"preremove.sh", "upgrade", "", ""},
	} {
		dir := t.TempDir()
		text, err := os.ReadFile(filepath.Join(harness.Root(t), "scripts/dist", c.script))
		if err != nil {
			t.Fatal(err)
		}
		script := strings.NewReplacer("/usr/sbin", dir, "/run/systemd/system", dir).Replace(string(text))
		for name, body := range map[string]string{"systemctl": `echo "$*"`, "systemd-sysusers": "true", "policy-rc.d": c.policy} {
			if body == "" {
				continue
			}
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body+"\n"), 0o700); err != nil { //nolint:gosec // a program
				t.Fatal(err)
			}
		}
		if got := harness.Must(t, []string{"PATH=" + dir}, "/bin/sh", "-c", script, c.script, c.argument); got != c.want {
			t.Errorf("%s %s with the policy %q: got %q, want %q", c.script, c.argument, c.policy, got, c.want)
		}
	}
}

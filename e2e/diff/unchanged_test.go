package diff

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

const unchangedPlay = `
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - community.general.timezone: {name: Asia/Tokyo, hwclock: UTC}
    - community.general.dpkg_divert: {path: /etc/lab.conf}
    - community.general.alternatives: {name: lab, path: /bin/true, link: /usr/local/bin/lab}
    - ini_file: {path: /etc/lab.ini, section: s, option: k, value: v}
    - community.general.pam_limits: {dest: /etc/lab.limits, domain: u, limit_type: soft, limit_item: core, value: 0}
    - community.general.pamd: {name: su, type: session, control: optional, module_path: pam_none.so, state: absent}
    - assemble: {src: /etc/pam.d, dest: /etc/lab.joined}
`

// TestUnchangedModules checks that the modules which are native only without a change converge a
// host in Python, and then give Python's results without it.
func TestUnchangedModules(t *testing.T) {
	harness.SystemTier(t)
	l := harness.NewLab(t, "systemd", "1")
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	site := l.File("site.yml", unchangedPlay)
	run := func(fastPaths string, args ...string) string {
		t.Helper()
		args = append([]string{"playbook", "-i", l.Inventory(), site}, args...)
		out, code := l.RunEnv(append(l.Env, "VOLANT_FAST_PATHS="+fastPaths), 5*time.Minute, "volant", args...)
		l.Want(out, code, 0)
		return out
	}
	if out := run("true", "--profile"); !strings.Contains(out, "changed=6") || strings.Contains(out, "handed back") {
		t.Errorf("expected six changes, and no reason for a fallback:\n%s", out)
	}
	for _, mode := range []string{"--diff", "--check"} {
		if diff := cmp.Diff(run("false", "-v", mode), run("true", "-v", mode)); diff != "" {
			t.Errorf("%s (-Python +native): %s", mode, diff)
		}
	}
	if out := run("true", "--profile"); strings.Count(out, " native\n") != 7 {
		t.Errorf("expected seven native tasks:\n%s", out)
	}
}

package agent

import (
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestRestartedTooOften: systemd limits how often a service starts, by default to five times in ten
// seconds. ansible-core is too slow to reach that limit. Volant waits and reports it.
func TestRestartedTooOften(t *testing.T) {
	l := harness.ParallelHost(t)
	if out, code := l.Exec("h1", `for n in a b c d; do printf '[Unit]\nStartLimitBurst=2\nStartLimitIntervalSec=5\n[Service]\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/often-$n.service; done
systemctl enable often-a often-b often-c often-d`); code != 0 {
		t.Fatal(out)
	}
	const play = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - {systemd_service: {name: often-a, state: restarted}, loop: [1, 2, 3]}
    - {service: {name: often-b, state: restarted}, loop: [1, 2, 3]}
    - {service: {name: often-c, state: restarted, use: service}, loop: [1, 2, 3]}
    - {command: "true", loop: [1, 2, 3], notify: restart}
    - {systemd: {name: often-d, state: restarted}, loop: [1, 2]}
  handlers:
    - {name: restart, systemd: {name: often-d, state: restarted}}
`
	for _, native := range []string{"true", "false"} {
		l.Env = append(l.Env, "VOLANT_NATIVE_MODULES="+native)
		out, code := l.Run(3*time.Minute, "volant", "playbook", "-i", l.Inventory(), l.File("site.yml", play))
		l.Want(out, code, 0, "failed=0")
		for _, unit := range []string{"often-a", "often-b", "often-c", "often-d"} {
			if text := "systemd refused to start " + unit; !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
				t.Errorf("native modules %s: missing %q in:\n%s", native, text, out)
			}
		}
		if out, code := l.Exec("h1", "systemctl is-active often-a often-b often-c often-d"); code != 0 {
			t.Errorf("native modules %s: %s", native, out)
		}
	}
}

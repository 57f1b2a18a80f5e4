package agent

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// Each baseline has another text, which must not make an apply depart from its plan.
func TestBaselineInAPlan(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", baselineTools+"daemon app; start app")
	site := l.File("site.yml", `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - volant.fleet.baseline:
      register: before
    - copy: {dest: /etc/app.sh, content: "sleep 2; false"}
    - systemd_service: {name: app, state: restarted}
    - volant.fleet.baseline:
        since: "{{ before.baseline }}"
      register: after
      failed_when: after.problems | length > 0
`)
	plan := filepath.Join(l.Home, "site.plan")
	out, code := l.Run(3*time.Minute, "volant", "plan", "-i", l.Inventory(), site, "--out", plan)
	l.Want(out, code, 0, "/etc/app.sh")
	if strings.Contains(out, "volant.fleet.baseline") {
		t.Errorf("expected a plan without the tasks that only read, got:\n%s", out)
	}

	out, code = l.Run(3*time.Minute, "volant", "apply", plan)
	l.Want(out, code, 2, "The service app.service does not work: it failed.")
}

package health

import (
	"testing"

	"volant/e2e/harness"
)

func TestBaselineExcusesWhatTasksStop(t *testing.T) {
	l := harness.ParallelHost(t)
	const steps = "- hosts: all\n  gather_facts: false\n  tasks:\n    - command: /bin/true\n"
	step := l.File("step.yml", steps)
	args := []string{"--drain", step, "--undrain", step, "--revert-on-lockout", "5m"}
	l.MustExec("h1", `for name in retired flaky needed; do
  printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/$name.service
done; systemctl enable --now retired flaky needed`)
	const play = "- hosts: all\n  become: true\n  gather_facts: false\n  vars: {patch_ignore_failed: [flaky]}\n  tasks:\n"

	out, code := l.Playbook(play+"    - service: {name: retired, state: stopped}\n    - command: systemctl kill --signal KILL flaky\n", args...)
	l.Want(out, code, 0, "PLAY [baseline: all]", "PLAY [undrain: all]")

	out, code = l.Playbook(play+"    - command: systemctl kill --signal KILL needed\n", args...)
	l.Want(out, code, 2, "needed", "failed=1", "h1 is still drained")
}

package agent

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// stopDelay sets how long logind keeps the processes of a user who has no session.
func stopDelay(seconds int) string {
	return fmt.Sprintf(`mkdir -p /etc/systemd/logind.conf.d && printf '[Login]\nUserStopDelaySec=%d\n' >/etc/systemd/logind.conf.d/delay.conf && systemctl restart systemd-logind`, seconds)
}

// restartPlay runs each command as root, and then outwaits logind's delay in a task. A background
// job spans all of it, and the native systemd module runs before and after.
func restartPlay(wait int, commands ...string) string {
	const unit = "    - {systemd: {name: systemd-journald, state: started}, become: '{{ item }}', loop: [true, false], register: r, failed_when: r is changed or r is failed}\n"
	play := "- hosts: all\n  gather_facts: false\n  tasks:\n" +
		"    - {shell: 'until [ -e ~/over ]; do sleep 0.5; done; rm ~/over', async: 900, poll: 0, register: job}\n" + unit
	for _, c := range commands {
		play += fmt.Sprintf("    - {shell: %s, become: true}\n", harness.Quoted(c)) + unit
	}
	return play + fmt.Sprintf("    - command: sleep %d\n", wait) + unit + "    - shell: touch ~/over\n" +
		"    - {async_status: {jid: '{{ job.ansible_job_id }}'}, register: r, until: r.finished, retries: 30, delay: 1}\n"
}

// TestLogindRestart: an agent without a unit outlives a restart of logind during a run.
func TestLogindRestart(t *testing.T) {
	l := harness.ParallelHost(t)
	out, code := l.Playbook(restartPlay(11, "systemctl restart systemd-logind"))
	l.Want(out, code, 0, "failed=0", "unreachable=0")
}

// TestServiceRestarts: each kind of agent outlives restarts of the services that logins depend on,
// in the run that starts it and in a later one.
func TestServiceRestarts(t *testing.T) {
	harness.ReleaseTier(t)
	all := []string{
		"systemctl restart systemd-logind", "systemctl restart ssh", "systemctl daemon-reexec",
		"systemctl restart dbus", "systemctl restart systemd-logind",
	}
	for _, c := range []struct{ name, inventory, before, env string }{
		{"root", "inventory-root.ini", "true", ""},
		{"user", "inventory.ini", "true", ""},
		{"user with OpenSSH", "inventory.ini", "true", "VOLANT_SSH=openssh"},
		{"lingering user", "inventory.ini", enableLinger, ""},
		{"no stop delay", "inventory.ini", stopDelay(0), ""},
		{"KillUserProcesses", "inventory.ini", killAtLogout, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := harness.ParallelHost(t)
			l.Env = append(l.Env, strings.Fields(c.env)...)
			out, code := l.Exec("h1", c.before)
			l.Want(out, code, 0)
			run := func(play string) {
				t.Helper()
				out, code := l.Playbook(play, "-i", filepath.Join(l.Dir, c.inventory))
				l.Want(out, code, 0, "failed=0", "unreachable=0")
			}
			run(restartPlay(12, all...))
			// The agent is resident now, and the link is idle when logind drops its session.
			run(strings.Replace(restartPlay(12, "systemd-run --on-active=2 --timer-property=AccuracySec=100ms systemctl restart systemd-logind"),
				"command: sleep 12", "pause: {seconds: 16}", 1))
			out, code = l.Exec("h1", strings.Join(all, " && "))
			l.Want(out, code, 0)
			run(restartPlay(12))
		})
	}
}

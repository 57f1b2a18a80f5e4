package vm

import (
	"testing"
	"time"

	"volant/e2e/harness"
)

// guardRule is the rule of docs/reference/lockout.md.
const guardRule = `echo "allow perm=any all : dir=/usr/local/sbin/volant-agent-lockout-" >>/etc/fapolicyd/rules.d/25-volant.rules`

// TestLockoutUnderFapolicyd denies only deploy, since the lab logs in as root.
func TestLockoutUnderFapolicyd(t *testing.T) {
	l := startLab(t, 0)
	l.Env = append(l.Env, "ANSIBLE_TIMEOUT=120")
	playbook := l.File("deny.yml", `
- hosts: vm
  gather_facts: false
  tasks:
    - copy: {dest: ~/.ssh/own, content: own}
    - {copy: {dest: /etc/ssh/sshd_config.d/deny.conf, content: "DenyUsers deploy\n"}, become: true}
    - {command: systemctl reload ssh, become: true}
`)
	run := func() (string, int) {
		return l.Run(runLimit, "volant", "playbook", "-i", l.Inventory(), playbook, "--revert-on-lockout", "90s")
	}
	const changes = "ls ~deploy/.ssh/own /etc/ssh/sshd_config.d/deny.conf /usr/local/sbin/volant-agent-lockout-* 2>/dev/null | wc -l"
	wantReverted := func() {
		out, code := run()
		l.Want(out, code, 2, "changed=3", "Confirm access")
		l.Within(harness.VM, changes, "0", 5*time.Minute)
		out, code = l.Run(runLimit, "volant", "adhoc", "-i", l.Inventory(), harness.VM, "-m", "ping")
		l.Want(out, code, 0, "restored access after run", "It restarted: ssh.", "/home/deploy/.ssh/own")
	}

	// The rule for the login is enough while systemd may start any program.
	harness.StartFapolicyd(l, harness.FapolicydLoginRule)
	wantReverted()

	l.MustExec(harness.VM, "sed -i '/uid=0 trust=1/d' /etc/fapolicyd/rules.d/* && systemctl restart fapolicyd")
	l.Within(harness.VM, harness.RunUntrusted, "126", 5*time.Minute)
	out, code := run()
	l.Want(out, code, 2, "cannot arm vm", "systemd cannot execute")
	l.Within(harness.VM, changes, "0", 0)

	l.MustExec(harness.VM, guardRule+" && systemctl restart fapolicyd")
	l.Within(harness.VM, harness.RunUntrusted, "126", 5*time.Minute)
	out, code = l.Run(runLimit, "volant", "adhoc", "-i", l.Inventory(), harness.VM, "-m", "ping", "--revert-on-lockout", "5m")
	l.Want(out, code, 0, "pong")
}

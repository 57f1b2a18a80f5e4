package undo

import (
	"os"
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
)

func TestUndoOfFirewalls(t *testing.T) {
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	onSystemdHost(l, "apt-get update -qq && apt-get install -qq --no-install-recommends nftables iptables ufw")
	for _, c := range []struct {
		name string
		run  func(*harness.Lab)
	}{
		{"ufw", undoUFWModule},
		{"rules of others", undoFlushingFirewall},
		{"firewalld", undoFirewalldRuntime},
	} {
		t.Run(c.name, func(t *testing.T) {
			own := *l
			own.T = t
			c.run(&own)
		})
	}
}

const handMadeRule = " INPUT -s 192.0.2.7/32 -j DROP"

func undoUFWModule(l *harness.Lab) {
	l.File("action_plugins/who.py", `from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return {"changed": True, "uid": self._low_level_execute_command("id -u")["stdout"]}
`)
	run := applyAsRoot(l, "command: iptables -L -n", "who:", "community.general.ufw: {logging: 'off'}",
		"community.general.ufw: {rule: allow, port: '22'}", "community.general.ufw: {rule: allow, proto: udp}",
		"community.general.ufw: {state: enabled}")
	onSystemdHost(l, "iptables -I"+handMadeRule)
	wantResult(l, run, record.HostUndone)
	onSystemdHost(l, "! iptables -S | grep -e '-P INPUT DROP' -e '-A ufw' && iptables -D"+handMadeRule)
}

func undoFlushingFirewall(l *harness.Lab) {
	const conf = `copy: {dest: /etc/nftables.conf, content: "flush ruleset\ntable inet t { chain c { type filter hook input priority 0; tcp dport 81 drop; }; }\n"}`
	start := func() string { return applyAsRoot(l, conf, "service: {name: nftables, state: started}") }
	onSystemdHost(l, "nft flush ruleset")

	run := start()
	onSystemdHost(l, "iptables -I"+handMadeRule)
	wantVolant(l, "undo "+run, 2, "left alone", "192.0.2.7")
	onSystemdHost(l, "iptables -D"+handMadeRule)
	wantVolant(l, "undo "+run, 0, "undone: h1")

	onSystemdHost(l, "iptables -I"+handMadeRule)
	run = start()
	wantVolant(l, "undo "+run, 2, "left alone", "from before the run", "192.0.2.7")
	wantVolant(l, "undo --override "+run, 0)
	onSystemdHost(l, "! systemctl is-active nftables")
}

func undoFirewalldRuntime(l *harness.Lab) {
	onSystemdHost(l, "apt-get install -qq --no-install-recommends firewalld && systemctl start firewalld && "+
		"firewall-cmd --add-port=81/tcp --add-port=85/tcp --add-port=1024-65535/udp")
	const state = "firewall-cmd --list-all | tr ' ' '\n' | sort; firewall-cmd --permanent --list-all"
	before := onSystemdHost(l, state)
	want := func(run string, result record.UndoState) {
		l.T.Helper()
		wantResult(l, run, result)
		if got := onSystemdHost(l, state); got != before {
			l.T.Errorf("expected the rules\n%s\ngot\n%s", before, got)
		}
	}

	const module = "ansible.posix.firewalld: "
	want(applyAsRoot(l, module+"{port: 82/tcp, state: enabled}", module+"{port: 81/tcp, state: enabled}",
		module+"{service: http, state: enabled, permanent: true, immediate: true}", module+"{port: 85/tcp, state: disabled}",
		module+"{rich_rule: 'rule family=ipv4 source address=192.0.2.0/24 accept', zone: public, state: enabled}"), record.HostUndone)
	want(applyAsRoot(l, "shell: firewall-cmd --zone public --add-port=83/tcp && firewall-cmd --add-service https"), record.HostPartlyUndone)
}

package undo

import (
	"strings"
	"testing"
	"time"
)

const (
	dockerRules = `set -e
iptables -N DOCKER-USER; iptables -P FORWARD DROP; iptables -A FORWARD -j DOCKER-USER
iptables -A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
iptables -t nat -N DOCKER; iptables -t nat -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
iptables -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
iptables -t nat -A DOCKER ! -i docker0 -p tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80`
	// listRules fails if iptables cannot read its tables.
	listRules = "iptables -S && iptables -t nat -S && ip6tables -S && nft -s list table inet mine && nft list ruleset 2>/dev/null | grep -c dport"
)

// wantRestored expects a revert to restore the output of a command, and to report no failure.
func (g *guarded) wantRestored(command string, revert func() string) {
	g.T.Helper()
	before := g.sh(command)
	if verdict := revert(); strings.Contains(verdict, "(failed") {
		g.T.Errorf("expected no failure, got:\n%s", verdict)
	}
	g.wantOutput(command, before)
}

// revertAfter reverts a run of a command, after which somebody else has run another.
func (g *guarded) revertAfter(command, theirs string) string {
	g.T.Helper()
	g.kill("", command)
	g.sh("touch /run/go; flock /var/lib/volant-lockout/*/run-* true; rm /run/go")

	// The guard has sampled what the run left once it keeps the table of a probe.
	g.waitFor("nft add table inet probe$(date +%s); grep probe /var/lib/volant-lockout/*/wanted.json")
	g.sh(theirs)
	g.setDeadline(0)
	return g.wantReverted()
}

func TestFirewallLockouts(t *testing.T) {
	onHosts(t, []lockoutCase{
		{"rules like Docker's", func(g *guarded) {
			g.install("nftables iptables ufw")
			g.sh(dockerRules + "; nft add table inet mine")
			g.wantRestored(listRules, func() string {
				return g.lockOut("- shell: iptables -A INPUT -p tcp --dport 22 -j REJECT; " +
					"nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c tcp dport 22 drop'\n")
			})
		}},
		{"module", func(g *guarded) {
			g.wantRestored(listRules, func() string {
				return g.revert("- iptables: {chain: INPUT, protocol: tcp, destination_port: '22', jump: DROP}\n", "true")
			})
		}},
		{"service with a script of rules", func(g *guarded) {
			const tasks = `- copy: {dest: /etc/app.conf, content: new}
- copy: {dest: /etc/rules.sh, mode: "755", content: "#!/bin/sh\niptables -F INPUT\niptables -A INPUT -p tcp --dport PORT -j REJECT\n"}
- copy:
    dest: /etc/systemd/system/own.service
    content: "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/etc/rules.sh\n[Install]\nWantedBy=multi-user.target\n"
- systemd_service: {name: own, state: restarted, enabled: true, daemon_reload: true}
`
			g.install("iptables")
			g.lockOut(strings.Replace(tasks, "PORT", "22", 1))
			g.wantOutput("cat /etc/app.conf; find /etc -name own.service -o -name rules.sh", "new")

			out, code := g.Run(2*time.Minute, "volant", g.unarmed(strings.Replace(tasks, "PORT", "81", 1))...)
			g.Want(out, code, 0)
			g.lockOut(strings.Replace(tasks, "PORT", "22", 1))
			g.wantOutput("systemctl is-enabled own; grep -o 'dport [0-9]*' /etc/rules.sh; iptables -S | grep -o 'dport [0-9]*'", "enabled\ndport 81\ndport 81")
			g.sh("systemctl disable --now own; iptables -F INPUT")
		}},
		{"rules of others", func(g *guarded) {
			const theirs = `iptables -A INPUT -s 203.0.113.9 -j DROP; ip route add 203.0.113.0/24 dev host0
				nft 'add table inet theirs; add chain inet theirs c { type filter hook input priority 0; }; add rule inet theirs c tcp dport 99 drop'`
			verdict := g.revertAfter("iptables -A INPUT -p tcp --dport 22 -j DROP; ip route add 192.0.2.0/24 dev host0", theirs)
			g.Want(verdict, 0, 0, "iptables -t filter -A INPUT -p tcp -m tcp --dport 22 -j DROP")
			g.wantOutput("iptables -S INPUT; ip route show 192.0.2.0/24", "-P INPUT ACCEPT\n-A INPUT -s 203.0.113.9/32 -j DROP")
			g.sh("nft list table inet theirs | grep 99 && nft delete table inet theirs && iptables -F INPUT && ip route del 203.0.113.0/24")
		}},
		{"chains of nft in the tables of iptables", func(g *guarded) {
			g.sh("nft 'add chain ip filter own { type filter hook input priority 0; }; add rule ip filter own tcp dport { 81, 82 } drop'")
			g.wantRestored(listRules+" && nft list chain ip filter own", func() string {
				return g.revert("", "nft 'add chain ip filter c { type filter hook input priority 0; policy drop; }; delete table ip nat'")
			})
			g.sh("nft delete chain ip filter own")
		}},
		{"ufw is enabled", func(g *guarded) {
			g.wantRestored(listRules+" && ufw status", func() string { return g.revert("", "ufw --force enable") })
		}},
		{"only ufw is enabled", func(g *guarded) {
			g.within = 10 * time.Second
			g.wantRestored(listRules+" && ufw status", func() string {
				out, code := g.play("- command: ufw --force enable\n")
				g.Want(out, code, 2, "All of its changes were undone.")
				return g.wantReverted()
			})
		}},
		{"rule of ufw is deleted", func(g *guarded) {
			g.sh("ufw allow 22/tcp && ufw --force enable && systemctl start ufw")
			g.wantRestored(listRules+" && ufw status", func() string { return g.revert("", "ufw delete allow 22/tcp") })
		}},
	}, []lockoutCase{
		{"firewalld that its package has enabled", func(g *guarded) {
			g.install("nftables")
			g.lockOut("- apt: {name: firewalld, install_recommends: false}\n- shell: systemctl start firewalld; firewall-cmd --remove-service=ssh\n")
			g.wantOutput("systemctl is-enabled firewalld; systemctl is-active firewalld; true", "disabled\ninactive")
		}},
		{"firewalld", func(g *guarded) {
			g.install("nftables firewalld")
			g.Prioritize(g.host) // the guard's samples include firewall-cmd
			g.sh("systemctl start firewalld && firewall-cmd --add-port=81/tcp --add-port=1024-65535/udp")
			g.sh("firewall-cmd --policy=allow-host-ipv6 --add-port=83/tcp")

			// The zone has no file, so firewalld changes its copy of the built-in one.
			const state = "nft list table inet firewalld | sort; ls /etc/firewalld/zones; firewall-cmd --permanent --list-all"
			g.wantRestored(state, func() string {
				return g.revert("", "firewall-cmd --permanent --remove-service=ssh; firewall-cmd --remove-service=ssh")
			})
			g.wantRestored(state, func() string {
				const tasks = "- {copy: {dest: ~/own, content: own}, become: false}\n" + // in a second store
					"- shell: firewall-cmd --permanent --add-service=http; firewall-cmd --add-service=http\n"
				out, code := g.Run(2*time.Minute, "volant", g.unarmed(tasks)...)
				g.Want(out, code, 0)
				out, _ = g.Run(5*time.Minute, "volant", "undo", "last") // a command is only partly undone
				g.Want(out, 0, 0, "the rules of firewalld")
				return out
			})
			g.wantRestored("firewall-cmd --list-services", func() string {
				return g.revertAfter("firewall-cmd --remove-service=ssh", "firewall-cmd --add-port=82/tcp")
			})
			g.sh("firewall-cmd --query-port=82/tcp")
		}},
	}, []lockoutCase{
		{"renewals behind ufw limit", func(g *guarded) {
			g.install("ufw")
			g.sh("ufw limit 22/tcp && ufw --force enable")
			g.within = 15 * time.Second
			out, code := g.play(markTask + "- command: sleep 31\n- fail:\n")
			g.wantKept(out, code, 2)
			g.wantOutput("iptables-save -c | grep 'ufw-user-limit -j REJECT' | cut -d' ' -f1", "[0:0]")
		}},
	})
}

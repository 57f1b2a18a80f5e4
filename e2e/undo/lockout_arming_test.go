package undo

import "strings"

// guardThatCannotWorkIsRefused restricts only the guard's service, as a policy of the host would.
func guardThatCannotWorkIsRefused(g *guarded) {
	const dir = "/etc/systemd/system/volant-agent-lockout-.service.d"
	for restriction, reason := range map[string]string{
		"NoExecPaths=/usr/local/sbin":       "systemd cannot execute /usr/local/sbin/volant-agent-lockout-",
		"CapabilityBoundingSet=~CAP_SETUID": "the guard's service cannot read the undo data",
		"NoExecPaths=/usr/bin/ip":           "the guard's service cannot execute a program: ip ",
		"ReadOnlyPaths=/etc":                "works for the login but not for the guard's service: test -w /etc",
	} {
		g.sh("mkdir " + dir + "; printf '[Service]\\n" + restriction + "\\n' >" + dir + "/restriction.conf")
		out, code := g.play(markTask)
		g.Want(out, code, 2, "cannot arm "+g.host, reason)
		g.sh("rm -r " + dir + "; test ! -e /etc/marker")
		g.waitForGuards()
	}
}

// revertNeedsNoUsualPlace arms a host on which other users cannot reach /usr/local/sbin.
func revertNeedsNoUsualPlace(g *guarded) {
	g.sh("chmod 700 /usr/local/sbin; echo 'Defaults umask=0077' >/etc/sudoers.d/umask")
	verdict := g.lockOut("- {copy: {dest: ~/.ssh/new, content: new}, become: false}\n" + wrongUsers)
	g.Want(verdict, 0, 0, "It restarted: ssh.", "/home/deploy/.ssh/new")
	g.sh("chmod 755 /usr/local/sbin; rm /etc/sudoers.d/umask; test ! -e ~deploy/.ssh/new")
}

// revertOutlivesItsProgram reverts a run after which the guard cannot execute itself.
func revertOutlivesItsProgram(g *guarded) {
	g.kill(wrongUsers, "true")
	g.sh("cd /usr/local/sbin; p=$(ls volant-agent-lockout-*); mv $p /var/tmp/; " +
		`echo '{"op": "renew", "guard": "'${p##*-}'", "within": 1}' | /var/tmp/$p lockout serve; rm /var/tmp/$p`)
	g.Want(g.wantReverted(), 0, 0, "undo store /home/deploy/")
}

// lostSSHDIsReplaced leaves sshd running in an inactive unit, as systemctl enable sometimes does.
func lostSSHDIsReplaced(g *guarded) {
	const dir = "/run/systemd/system/ssh.service.d"
	g.kill("", "true")
	g.sh("mkdir " + dir + "; printf '[Service]\\nKillMode=none\\n' >" + dir + "/lose.conf; systemctl daemon-reload; systemctl stop ssh; " +
		"rm -r " + dir + "; systemctl daemon-reload; kill -0 $(cat /run/sshd.pid)")
	g.setDeadline(0)
	if verdict := g.wantReverted(); strings.Contains(verdict, "(failed") {
		g.T.Errorf("expected no failure, got:\n%s", verdict)
	}
	g.wantOutput("systemctl is-active ssh", "active")
}

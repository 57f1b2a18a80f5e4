package undo

import (
	"regexp"
	"strings"
	"time"
)

// moveBackend moves a service to the port 8081, as for a balancer that the run also changes.
const moveBackend = `- copy: {dest: /etc/backend.conf, content: "8081"}
- lineinfile: {path: /etc/hosts, line: 192.0.2.9 database}
- service: {name: backend, state: restarted}
`

// startBackend starts a service that appends its port to /run/backend.ports at each start.
func (g *guarded) startBackend() {
	g.T.Helper()
	g.sh(`printf 8080 >/etc/backend.conf; rm -f /run/backend.ports
printf '[Service]\nExecStartPre=sh -c "cat /etc/backend.conf >>/run/backend.ports"\nExecStart=sleep infinity\n' >/etc/systemd/system/backend.service
systemctl restart backend`)
}

const backendState = "cat /run/backend.ports; echo; grep -c database /etc/hosts; true"

// undoingCommand returns the arguments of the command with which a verdict ends.
func (g *guarded) undoingCommand(verdict string) string {
	g.T.Helper()
	match := regexp.MustCompile(`To undo the rest[a-z ]*: volant (undo [\w -]+)`).FindStringSubmatch(verdict)
	if match == nil {
		g.T.Fatalf("expected a command that undoes the rest, got:\n%s", verdict)
	}
	return match[1]
}

func firstStageLeavesApplications(g *guarded) {
	g.startBackend()
	out := g.lockOut(moveBackend + wrongUsers)
	g.Want(out, 0, 0, "It restarted: ssh.", "It removed: /etc/ssh/sshd_config.d/users.conf.")
	g.wantOutput(backendState, "80808081\n1")

	wantVolant(g.Lab, g.undoingCommand(out), 0, "undone: "+g.host)
	g.wantOutput(backendState, "808080818080\n0")
}

// secondStageUndoesTheRest has a cause that the first stage does not know, and no controller.
func secondStageUndoesTheRest(g *guarded) {
	g.startBackend()
	g.sh("echo 'Include /etc/site/*.conf' >/etc/ssh/sshd_config.d/site.conf; mkdir /etc/site")
	g.kill(moveBackend+"- copy: {dest: /etc/site/deny.conf, content: \"DenyUsers *\\n\"}\n- service: {name: ssh, state: reloaded}\n", "true")
	g.setTimes(0, time.Second)

	verdict := g.wantReverted()
	g.wantOutput(backendState, "808080818080\n0")
	g.Want(g.sh("journalctl -u 'volant-agent-lockout-*'"), 0, 0, "waiting for a new login", "undoing the rest")

	wantVolant(g.Lab, g.reversingCommand(verdict)+" --check", 2, "/etc/backend.conf")
	g.sh("rm -r /etc/site /etc/ssh/sshd_config.d/site.conf")
}

func laterRunEndsTheWait(g *guarded) {
	g.kill(denySSH, "true")
	g.setTimes(0, time.Hour)
	g.waitFor("test -e /var/lib/volant-lockout/*/waiting")
	g.sh("systemctl kill -s KILL 'volant-agent-lockout-*'")
	out, code := g.Run(time.Minute, "volant-lab", "reboot", "--dir", g.Dir, g.host)
	g.Want(out, code, 0)

	g.Want(g.ping(), 0, 0, restOfRunStays, "It removed: /etc/ssh/sshd_config.d/00-deny.conf.")
	g.wantKept("", 0, 0)
}

// oldPortIsTriedAgain moves sshd to a port that works for a renewal, and then denies the login.
func oldPortIsTriedAgain(g *guarded) {
	out := g.lockOut("- copy: {dest: /etc/ssh/sshd_config.d/00-port.conf, content: \"Port 2222\\n\"}\n" +
		"- service: {name: ssh, state: restarted}\n- set_fact: {ansible_port: 2222}\n" + wrongUsers)
	g.sh("echo -n changed >/etc/marker")
	wantVolant(g.Lab, g.undoingCommand(out), 0, "undone: "+g.host)
	g.sh("test ! -e /etc/marker")
}

func newerDataStopsTheSecondStage(g *guarded) {
	g.sh(`mkdir /srv/old; echo a >/srv/old/data; echo 'datadir=/srv/old' >/etc/store.conf
printf '[Service]\nExecStart=sh -c ". /etc/store.conf; cd $$datadir; exec sleep infinity 3>>data"\n' >/etc/systemd/system/store.service
systemctl start store`)
	g.kill(`- file: {path: /srv/new, state: directory}
- copy: {dest: /etc/store.conf, content: "datadir=/srv/new\n"}
- service: {name: store, state: restarted}
`+wrongUsers, "true")
	g.waitFor("test -e /srv/new/data")
	g.sh("echo order >>/srv/new/data")
	g.setDeadline(0)
	g.waitForGuards()

	verdict := g.ping()
	g.Want(verdict, 0, 0, "would hide newer data: /etc/store.conf", "It removed: /etc/ssh/sshd_config.d/users.conf.")
	g.wantOutput("cat /etc/store.conf /etc/marker", "datadir=/srv/new\nchanged")
	command := g.undoingCommand(verdict)
	wantVolant(g.Lab, strings.TrimSuffix(command, " --override"), 2, "left alone")
	wantVolant(g.Lab, command, 2, "partly undone")
	g.wantOutput("systemctl stop store; cat /etc/store.conf /srv/new/data", "datadir=/srv/old\norder")
}

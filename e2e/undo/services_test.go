package undo

import (
	"testing"

	"volant/e2e/harness"
)

// endingServices are enabled, and exit with 0 when a file appears. For backup, a restart of sshd
// creates that file. Only web listens.
const endingServices = `cd /etc/systemd/system
cat >/usr/local/bin/until-file <<'E'
#!/usr/bin/python3
import os, socket, sys, time
servers = [socket.create_server(("127.0.0.1", int(port))) for port in sys.argv[2:]]
print(file=open("/run/starts-" + sys.argv[1], "a"), flush=True)
while not os.path.exists("/run/end-" + sys.argv[1]):
    time.sleep(0.2)
E
chmod +x /usr/local/bin/until-file
for job in backup report 'web 8099'; do
  printf '[Service]\nExecStart=/usr/local/bin/until-file %s\n[Install]\nWantedBy=multi-user.target\n' "$job" >"${job% *}.service"
done
mkdir -p ssh.service.d ssh.socket.d
rm ssh.service.d/reload.conf # a reload now ends sshd, as on Debian
printf '[Service]\nExecStartPost=-/bin/mv /run/armed /run/end-backup\n' >ssh.service.d/backup.conf
systemctl enable --now backup report web
until test -s /run/starts-backup -a -s /run/starts-report -a -s /run/starts-web; do sleep 0.2; done`

// movePort fails at its last task, because systemd refuses to start a socket whose service runs.
const movePort = `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/ssh/sshd_config.d/00-port.conf, content: "Port 2222\n"}
    - copy: {dest: /etc/systemd/system/ssh.socket.d/port.conf, content: "[Socket]\nListenStream=\nListenStream=2222\n"}
    - systemd: {name: ssh.socket, state: restarted, daemon_reload: true}
`

func TestUndoWithJobsAndASocketActivatedSSHD(t *testing.T) {
	t.Parallel()
	l := harness.ProfileLab(t, "ubuntu", 1)
	onSystemdHost(l, endingServices)
	const sshdWorks = "systemctl is-active ssh.socket && systemctl is-active ssh && ss -Hltn sport 22 | grep . && ! journalctl -u ssh | grep fatal"

	// One job ends before the undo, and one when the undo has sshd load its files.
	run := applyAsRoot(l, `copy: {dest: /etc/ssh/sshd_config.d/10-tries.conf, content: "MaxAuthTries 4\n"}`)
	onSystemdHost(l, "touch /run/end-report /run/armed")
	l.Eventually("h1", "systemctl show -P ActiveState report", "inactive")
	wantVolant(l, "undo "+run, 0, "Hosts: 1 undone.")
	l.Eventually("h1", "systemctl show -P ActiveState backup", "inactive")
	onSystemdHost(l, sshdWorks+" && test $(cat /run/starts-backup /run/starts-report | wc -l) = 2")

	out, code := l.Playbook(movePort)
	l.Want(out, code, 2, "Unable to restart service ssh.socket")
	wantVolant(l, "undo last", 0, "Hosts: 1 undone.")
	onSystemdHost(l, sshdWorks)

	// timedated caches the zone until it exits.
	run = applyAsRoot(l, "command: timedatectl set-timezone Europe/Berlin")
	wantVolant(l, "undo "+run, 2, "partly undone: h1")
	onSystemdHost(l, "timedatectl show -P Timezone | grep UTC")

	// A service that a user has stopped is reported only if a command of the run may have done it.
	run = applyAsRoot(l, "copy: {dest: /etc/unrelated, content: x}")
	onSystemdHost(l, "systemctl stop web")
	wantVolant(l, "undo --exact "+run, 0, "Hosts: 1 undone.")
	onSystemdHost(l, "! systemctl is-active web && systemctl start web")
	run = applyAsRoot(l, "copy: {dest: /etc/unrelated, content: x}", "command: systemd-run --no-block true")
	onSystemdHost(l, "systemctl stop web")
	wantVolant(l, "undo "+run, 2, "failed: h1", "service web", "still down")
	onSystemdHost(l, "systemctl start web; until ss -Hltn sport 8099 | grep .; do sleep 0.2; done")

	// A server that exits with 0 is still reported.
	run = applyAsRoot(l, "copy: {dest: /etc/unrelated, content: x}")
	onSystemdHost(l, "touch /run/end-web")
	l.Eventually("h1", "systemctl show -P ActiveState web", "inactive")
	wantVolant(l, "undo "+run, 2, "failed: h1", "service web", "still down")
}

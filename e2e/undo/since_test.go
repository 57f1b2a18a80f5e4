package undo

import (
	"volant/controller/record"
	"volant/e2e/harness"
)

// undoChangedBackend has a backend that has gone since the run, and one that has come into use.
func undoChangedBackend(l *harness.Lab) {
	const bothListen = `until [ "$(grep -Ec ':1F9[12] 0*:0000 0A' /proc/net/tcp)" = 2 ]; do sleep 0.1; done`
	onSystemdHost(l, `unit() { printf '[Service]\nExecStart=/usr/bin/python3 -m http.server -b 127.0.0.1 %s\n' $2 >/etc/systemd/system/$1.service; }
unit blue 8081; unit green 8082; systemctl start blue; echo 'upstream localhost:8081' >/etc/proxy.conf`)
	start := applyAsRoot(l, "systemd: {name: green, state: started}")
	onSystemdHost(l, "echo 'upstream localhost:8082' >/etc/by-hand.conf; "+bothListen)
	wantResult(l, start, record.HostConflict)

	repoint := applyAsRoot(l, "copy: {dest: /etc/proxy.conf, content: 'upstream localhost:8082'}")
	applyAsRoot(l, "systemd: {name: blue, state: stopped}")
	wantResult(l, repoint, record.HostConflict)
	onSystemdHost(l, "grep 8082 /etc/proxy.conf && systemctl is-active green")
}

func undoBusyUser(l *harness.Lab) {
	run := applyAsRoot(l, "user: {name: busy}")
	onSystemdHost(l, "systemd-run --service-type=exec --uid busy sleep 1d")
	wantResult(l, run, record.HostConflict)
	onSystemdHost(l, "test -d /home/busy")
}

func undoOwnerOfWrittenFile(l *harness.Lab) {
	onSystemdHost(l, "mkdir /var/lib/rows && echo 1 >/var/lib/rows/all && chown -R daemon /var/lib/rows")
	run := applyAsRoot(l, "file: {path: /var/lib/rows, owner: root, group: daemon, mode: g+w, recurse: true}")
	onSystemdHost(l, "echo 2 >>/var/lib/rows/all")
	wantResult(l, run, record.HostUndone)
	onSystemdHost(l, `test "$(stat -c '%U:%G %a %s' /var/lib/rows/all)" = 'daemon:root 644 4'`)
}

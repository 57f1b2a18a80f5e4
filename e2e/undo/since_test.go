package undo

import (
	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

func undoUsedFile(l *harness.Lab) {
	run := applyAsRoot(l, "copy: {dest: /etc/ssl/partner.pem, content: certificate}")
	onSystemdHost(l, "sleep 0.1; echo 'trust /etc/ssl/partner.pem' >/etc/by-hand.conf")
	wantLeftAlone(l, run, wire.CauseDependency)
	wantResult(l, run, record.HostUndone, "--override")
	onSystemdHost(l, "! test -e /etc/ssl/partner.pem")
}

func undoBusyUser(l *harness.Lab) {
	run := applyAsRoot(l, "user: {name: busy}")
	onSystemdHost(l, "systemd-run --service-type=exec --uid busy sleep 1d")
	wantLeftAlone(l, run, wire.CauseDependency)
	onSystemdHost(l, "test -d /home/busy")
}

func undoOwnerOfWrittenFile(l *harness.Lab) {
	onSystemdHost(l, "mkdir /var/lib/rows && echo 1 >/var/lib/rows/all && chown -R daemon /var/lib/rows")
	run := applyAsRoot(l, "file: {path: /var/lib/rows, owner: root, group: daemon, mode: g+w, recurse: true}")
	onSystemdHost(l, "echo 2 >>/var/lib/rows/all")
	wantResult(l, run, record.HostUndone)
	onSystemdHost(l, `test "$(stat -c '%U:%G %a %s' /var/lib/rows/all)" = 'daemon:root 644 4'`)
}

package undo

import (
	"volant/controller/record"
	"volant/e2e/harness"
	"volant/wire"
)

func undoChangedBackend(l *harness.Lab) {
	onSystemdHost(l, `printf '[Service]\nExecStart=/usr/bin/python3 -m http.server -b 127.0.0.1 8082\n' >/etc/systemd/system/green.service`)
	run := applyAsRoot(l, "systemd: {name: green, state: started}")
	onSystemdHost(l, "echo 'upstream localhost:8082' >/etc/by-hand.conf; until grep -q ':1F92 0*:0000 0A' /proc/net/tcp; do sleep 0.1; done")
	wantLeftAlone(l, run, wire.CauseDependency)
	wantResult(l, run, record.HostUndone, "--override")
	onSystemdHost(l, "! systemctl is-active green")
}

func undoBusyUser(l *harness.Lab) {
	run := applyAsRoot(l, "user: {name: busy}")
	onSystemdHost(l, "systemd-run --service-type=exec --uid busy sleep 1d")
	wantLeftAlone(l, run, wire.CauseDependency)
	onSystemdHost(l, "test -d /home/busy")
}

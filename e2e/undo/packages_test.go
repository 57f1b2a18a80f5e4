package undo

import (
	"testing"

	"volant/e2e/harness"
)

// idlePackage builds /root/idle.deb. Its service does not run, and its purge deletes its account.
const idlePackage = `set -e
mkdir -p /root/idle/DEBIAN /root/idle/etc /root/idle/usr/sbin /root/idle/usr/lib/systemd/system
cd /root/idle
printf 'Package: idle\nVersion: 1\nArchitecture: all\nMaintainer: Test <test@example.org>\nDescription: A test package\n' >DEBIAN/control
echo /etc/idle.conf >DEBIAN/conffiles
printf '#!/bin/sh\nuseradd --system --user-group idle\nsystemctl daemon-reload\nsystemctl enable idle\n' >DEBIAN/postinst
printf '#!/bin/sh\n[ "$1" != purge ] || userdel idle\n' >DEBIAN/postrm
printf '#!/bin/sh\n' >usr/sbin/idle
printf '[Service]\nExecStart=/usr/sbin/idle /etc/idle.conf\n[Install]\nWantedBy=multi-user.target\n' >usr/lib/systemd/system/idle.service
echo default >etc/idle.conf
chmod 755 DEBIAN/post* usr/sbin/idle
dpkg-deb --build . /root/idle.deb
`

func TestUndoReportsWhatGoesWithAPackage(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, idlePackage)
	install := func(motd string) string {
		return applyAsRoot(l, "copy: {dest: /etc/motd, content: "+motd+"}", "apt: {deb: /root/idle.deb}", "copy: {dest: /etc/idle.conf, content: edited}")
	}
	purge := func(run string) {
		wantVolant(l, "undo --purge "+run, 0, "removed       user idle", "removed       group idle", "removed       file /etc/idle.conf")
		onSystemdHost(l, "! id idle && test ! -e /etc/idle.conf")
	}

	// The stopped service goes with its package, so it is no reason to keep its file.
	run := install("first")
	wantVolant(l, "undo "+run, 0, "removed       package idle", "kept          user idle", "restored      file /etc/idle.conf")
	onSystemdHost(l, "id idle && grep default /etc/idle.conf")
	purge(run)

	purge(install("second"))
}

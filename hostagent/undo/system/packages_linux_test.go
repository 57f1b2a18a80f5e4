package system

import (
	"testing"

	"volant/hostagent/modules/sandbox"
)

const debs = `cd /srv
build() { # NAME VERSION DEPENDS POSTINST
	rm -rf p; mkdir -p p/DEBIAN p/etc/$1
	printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: x\nDepends: %s\nDescription: x\n' $1 $2 "$3" >p/DEBIAN/control
	echo packaged >p/etc/$1/conf; echo /etc/$1/conf >p/DEBIAN/conffiles
	test $1 != stale || echo remove-on-upgrade /etc/app/conf >>p/DEBIAN/conffiles
	printf '#!/bin/sh\n%s\n' "$4" >p/DEBIAN/postinst; chmod 755 p/DEBIAN/postinst
	dpkg-deb -Znone -b p $1$2.deb
}
build lib 1 tar; build lib 2 tar; build app 1 lib; build other 1 lib; build stale 1 tar; build daemon 1 tar 'groupadd -r lab'
`

func TestDebianPackages(t *testing.T) {
	box := sandbox.New(t)
	box.Start(t, sandbox.AptSystem+debs)
	const both = "dpkg --force-confold -i /srv/lib1.deb /srv/app1.deb"
	play(t, box, "dpkg -l | tail -n +6 | tr -s ' '; head /etc/lib/* /etc/app/* || true", []scenario{
		{name: "new", change: both},
		{
			name: "needed by another", change: both, meanwhile: "dpkg -i /srv/other1.deb",
			remaining: []string{"package lib: not reversed"}, after: "test -f /etc/lib/conf -a -f /etc/other/conf -a ! -e /etc/app",
		},
		{
			name: "edited later", change: both, meanwhile: "echo mine >/etc/app/conf", unforeseen: true,
			remaining: []string{"package app: conflict", "package lib: not reversed"}, after: "grep mine /etc/app/conf",
		},
		{name: "configuration left over", setup: both + "; echo mine >/etc/app/conf; dpkg -r app; dpkg -r lib", change: both},
		{name: "configured first", setup: "mkdir /etc/app; echo mine >/etc/app/conf", change: both},
		{name: "file of another package", change: "dpkg -i /srv/stale1.deb; " + both},
		{name: "held", setup: both, change: "echo app hold | dpkg --set-selections"},
		{
			name: "upgraded and removed", setup: both, change: "dpkg -i /srv/lib2.deb; dpkg -P app",
			remaining: []string{"package app: not reversed", "package lib: not reversed"}, after: "dpkg -s lib | grep 'Version: 2'",
		},
		{
			name: "account of a script", change: "dpkg -i /srv/daemon1.deb",
			remaining: []string{"group lab: not reversed"}, after: "getent group lab; test ! -e /etc/daemon",
		},
	})
}

func TestRPMPackages(t *testing.T) {
	sandbox.SystemTier(t)
	box := sandbox.New(t)
	box.Start(t, sandbox.RPMSystem)
	const install = "cd /srv/rpm/repo/noarch; rpm -U "
	play(t, box, "rpm -qa | sort", []scenario{
		{name: "new", change: install + "lab-available* lab-other*"},
		{name: "upgraded", change: install + "lab-old-2*", remaining: []string{"package lab-old.noarch: not reversed"}, after: "rpm -q lab-old-2.0"},
	})
}

package system

import (
	"testing"

	"volant/hostagent/modules/sandbox"
	"volant/internal/testkit/testneed"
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

func TestNewDebianPackagesAreRemoved(t *testing.T) {
	box := sandbox.New(t)
	box.Start(t, sandbox.AptSystem+debs)
	const both = "dpkg --force-confold -i /srv/lib1.deb /srv/app1.deb"
	play(t, box, "dpkg -l | tail -n +6 | tr -s ' '; head /etc/lib/* /etc/app/* || true", []scenario{
		{name: "new", change: both, after: "test -f /etc/app/conf; dpkg -s app | grep -x 'Status: deinstall ok config-files'"},
		{name: "new, purged", change: both, purge: true},
		{
			name: "needed by another", purge: true, change: both, meanwhile: "dpkg -i /srv/other1.deb",
			remaining: []string{"package lib: not reversed"}, after: "test -f /etc/lib/conf -a -f /etc/other/conf -a ! -e /etc/app",
		},
		{
			name: "edited later", purge: true, change: both, meanwhile: "echo mine >/etc/app/conf", unforeseen: true,
			remaining: []string{"package app: conflict", "package lib: not reversed"}, after: "grep mine /etc/app/conf",
		},
		{name: "configuration left over", purge: true, setup: both + "; echo mine >/etc/app/conf; dpkg -r app; dpkg -r lib", change: both},
		{name: "configured first", purge: true, setup: "mkdir /etc/app; echo mine >/etc/app/conf", change: both},
		{name: "file of another package", purge: true, change: "dpkg -i /srv/stale1.deb; " + both},
		{name: "held", setup: both, change: "echo app hold | dpkg --set-selections"},
		{
			name: "upgraded and removed", setup: both, change: "dpkg -i /srv/lib2.deb; dpkg -P app",
			remaining: []string{"package app: not reversed", "package lib: not reversed"}, after: "dpkg -s lib | grep 'Version: 2'",
		},
		{
			name: "account of a script", purge: true, change: "dpkg -i /srv/daemon1.deb",
			remaining: []string{"group lab: not reversed"}, after: "getent group lab; test ! -e /etc/daemon",
		},
	})
}

func TestRPMPackages(t *testing.T) {
	testneed.SystemTier(t)
	box := sandbox.New(t)
	box.Start(t, sandbox.RPMSystem)
	const install = "cd /srv/rpm/repo/noarch; rpm -U "
	play(t, box, "rpm -qa | sort", []scenario{
		{name: "new", change: install + "lab-available* lab-other*"},
		{name: "upgraded", change: install + "lab-old-2*", remaining: []string{"package lab-old.noarch: not reversed"}, after: "rpm -q lab-old-2.0"},
	})
}

func TestEachRPMKeyIsAPackage(t *testing.T) {
	key := func(version string) packageState {
		return packageState{RPM: true, Status: statusInstalled, Version: version}
	}
	before := packageList{rpmKeys: key("a-1"), rpmKeys + "-a-1": key("a-1")}
	after := packageList{rpmKeys: key("a-1 b-2"), rpmKeys + "-a-1": key("a-1"), rpmKeys + "-b-2": key("b-2")}
	if got := comparePackages(before, after, nil); len(got) != 1 || got[0].Name != "gpg-pubkey-b-2" || got[0].Unrestorable != "" {
		t.Errorf("got %+v, want only the second key, as a package that can be removed", got)
	}
}

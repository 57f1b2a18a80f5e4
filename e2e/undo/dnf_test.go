package undo

import (
	"flag"
	"testing"

	"volant/e2e/harness"
)

var dnfProfile = flag.String("dnf.profile", "redhat", "the profile of the host with dnf: redhat or testing")

func TestUndoOfDnf(t *testing.T) {
	t.Parallel()
	l := harness.ProfileLab(t, *dnfProfile, 1)
	const state = "rpm -qa | sort && find /etc /usr/share -maxdepth 1 -name 'lab-*' | sort"
	before := onSystemdHost(l, state)

	// lab-app needs lab-lib.
	run := applyAsRoot(l, "dnf: {name: lab-app}")
	onSystemdHost(l, "rpm -q lab-app lab-lib")
	wantVolant(l, "undo --exact "+run, 0, "Hosts: 1 undone.")
	if after := onSystemdHost(l, state); after != before {
		t.Fatalf("expected the packages\n%s\ngot\n%s", before, after)
	}

	// Somebody has come to rely on the dependency.
	run = applyAsRoot(l, "dnf: {name: lab-app}")
	onSystemdHost(l, "dnf -y mark install lab-lib || dnf -y mark user lab-lib")
	wantVolant(l, "undo "+run, 2, "left alone", "lab-lib", "manually")
	onSystemdHost(l, "rpm -q lab-app lab-lib")
	wantVolant(l, "undo --override "+run, 0)

	// dnf still works, although rpm has removed the packages. An upgrade is not reversed.
	run = applyAsRoot(l, "package: {name: [lab-app, lab-tool], state: latest}")
	out := wantVolant(l, "undo "+run, 2, "left alone: h1", "cannot be reversed: package lab-tool")
	onSystemdHost(l, "rpm -q lab-app lab-lib")
	wantVolant(l, printed(l, out, "To override"), 2, "partly undone: h1", "lab-tool")
	onSystemdHost(l, "rpm -q lab-tool-2.0 && ! rpm -q lab-app && ! rpm -q lab-lib")
}

package vm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// TestMixedInventory runs one playbook on an ordinary host (h1), SELinux (vm), noexec mounts (h2),
// a shared home (h3, h4), a host without Python (h5) and a system without an agent (h6).
func TestMixedInventory(t *testing.T) {
	l := startLab(t, 6)
	core, volant := bothPlaybooks(l)
	l.MustExec("h2", `for d in /home /tmp /var/tmp /dev/shm; do mount --bind $d $d && mount -o remount,bind,noexec $d || exit; done`)
	shareHome(l, "h3", "h4")
	l.MustExec("h5", "rm /usr/bin/python3*")
	l.MustExec("h6", `printf '#!/bin/sh\n/usr/bin/uname "$@" | sed s/Linux/FreeBSD/\n' >/usr/local/bin/uname && chmod 755 /usr/local/bin/uname`)
	hosts, err := os.ReadFile(l.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	inventory := l.File("mixed.ini", string(hosts)+"\n[nopython]\nh5\n")

	want := harness.Recap(play(l, core, inventory, "ordinary.yml"))
	if len(want) != 7 {
		t.Fatalf("expected seven hosts in ansible-core's recap, got %v", want)
	}
	for _, run := range []string{"first", "second"} {
		out := play(l, volant, inventory, "ordinary.yml")
		if diff := cmp.Diff(want, harness.Recap(out)); diff != "" {
			t.Errorf("recap of the %s run (-ansible-core +Volant):\n%s\n%s", run, diff, out)
		}
	}
	for host, wantAgent := range map[string]bool{"h1": true, "h3": true, "h4": true, "h5": true, "h6": false, harness.VM: true} {
		if got := hasAgent(l, host); got != wantAgent {
			t.Errorf("%s has a resident agent: %t, want %t", host, got, wantAgent)
		}
	}

	// ansible-core cannot gather facts without Python.
	out, code := l.Run(runLimit, "volant", "adhoc", "h5", "-i", inventory, "-m", "setup")
	l.Want(out, code, 0, `"ansible_distribution": "Debian"`, `"ansible_hostname": "h5"`)
}

func hasAgent(l *harness.Lab, host string) bool {
	l.T.Helper()
	return strings.Contains(l.MustExec(host, "cat /proc/[0-9]*/comm 2>/dev/null; true"), "volant-agent")
}

// shareHome mounts deploy's home directory of one host on another.
func shareHome(l *harness.Lab, from, to string) {
	l.T.Helper()
	home := func(host string) string { return filepath.Join(l.Dir, "hosts", host, "root/home/deploy") }
	harness.Must(l.T, nil, "mount", "--bind", home(from), home(to))
	l.T.Cleanup(func() { harness.Must(l.T, nil, "umount", home(to)) })
	out, code := l.Run(runLimit, "volant-lab", "reboot", "--dir", l.Dir, to) // a host gets its mounts when it starts
	l.Want(out, code, 0)
	l.MustExec(from, "touch /home/deploy/shared")
	l.MustExec(to, "rm /home/deploy/shared")
}

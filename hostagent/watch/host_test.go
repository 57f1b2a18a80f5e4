package watch

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// onLabHost reports whether TestSystemdHost has started this program on a lab host.
func onLabHost() bool { return os.Getenv("VOLANT_TEST_CHILD") == "host" }

func TestSystemdHost(t *testing.T) {
	if onLabHost() {
		t.Run("packages", testPackages)
		t.Run("units", testUnits)
		if os.Geteuid() != 0 {
			t.Run("permissions", testPermissions)
		}
		return
	}
	testneed.SystemTier(t)
	dir := t.TempDir()
	t.Setenv("HOME", originalHome) // it has the image of the hosts
	lab := func(args ...string) {
		t.Helper()
		out, err := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant-lab"), args...).CombinedOutput()
		t.Logf("%s", out)
		if err != nil {
			t.Fatalf("volant-lab %s: %v", strings.Join(args, " "), err)
		}
	}
	t.Cleanup(func() { lab("down", "--dir", dir) })
	lab("systemd", "up", "--hosts", "1", "--dir", dir)
	program, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	must(t, os.WriteFile(dir+"/hosts/h1/root/usr/local/bin/watch.test", program, 0o755))
	for _, user := range []string{"root", "deploy"} {
		lab("exec", "--dir", dir, "h1", fmt.Sprintf("su - %s -c 'VOLANT_TEST_CHILD=host watch.test -test.v -test.run ^TestSystemdHost$ -latency=%t'", user, *latency))
	}
}

// awaitDeferral waits until the watcher has found a resource in the middle of a change. It then
// puts off the next comparison for longer than an event does.
func (f *fixture) awaitDeferral() {
	f.t.Helper()
	testwait.Until(f.t, "a deferred comparison", func() (deferred bool) {
		f.locked(func() {
			deferred = slices.ContainsFunc(f.sets[key].Entries, func(e *entry) bool { return time.Until(e.due) > f.timing.quiet })
		})
		return deferred
	})
}

func testUnits(t *testing.T) {
	f := &fixture{t: t, root: t.TempDir()}
	f.open(t.TempDir(), defaultTiming)
	f.locked(func() { f.timing.cost = 0 })
	f.shell(`printf '[Unit]\nAfter=slow.service\n[Service]\nExecStart=sleep 1d\n[Install]\nWantedBy=multi-user.target\nAlias=alias.service\n' >lab.service
printf '[Service]\nExecStartPre=sh -c "while test -e /run/hold; do sleep 0.1; done"\nExecStart=sleep 1d\n' >slow.service
sudo cp lab.service slow.service /etc/systemd/system; sudo systemctl daemon-reload; sudo systemctl enable --now lab`)
	shallow := managed(wire.ChangeUnit, "lab.service")
	shallow.Shallow = true
	hint := f.watch(managed(wire.ChangeUnit, "lab"), managed(wire.ChangeUnit, "alias"), shallow, managed(wire.ChangeUnit, "missing"), managed(wire.ChangeUnit, "getty@"))
	if hint.Watched != 5 {
		t.Fatalf("expected 5 watched units, got %+v", hint)
	}
	var calls atomic.Int32
	f.Subscribe(func(string) { calls.Add(1) })
	// As during a boot, the unit is inactive while it waits for another.
	f.shell("sudo touch /run/hold; sudo systemctl restart --no-block slow lab")
	f.awaitDeferral()
	f.shell("sudo rm /run/hold; sudo systemctl start lab; sudo systemctl daemon-reload")
	f.expect("")
	if calls.Load() != 0 {
		t.Error("expected no hint for a restart")
	}
	const link = "/etc/systemd/system/multi-user.target.wants/lab.service"
	for _, c := range [][2]string{
		{"systemctl stop lab", "alias lab"},
		{"systemctl start lab", ""},
		{"systemctl disable lab", "alias lab lab.service"},
		{"systemctl enable lab", ""},
		{"rm " + link + " /etc/systemd/system/alias.service", "alias lab lab.service"},
		{"systemctl enable lab", ""},
		{"systemctl mask missing", "missing"},
		{"systemctl unmask missing", ""},
		{"systemctl daemon-reexec", ""},
		{"systemctl kill -s KILL lab", "alias lab"},
		{"systemctl start lab", ""},
		{"systemctl restart dbus", ""},
		{"systemctl stop lab", "alias lab"},
		{"systemctl start lab", ""},
	} {
		f.shell("sudo " + c[0])
		done := time.Now()
		f.expect(c[1])
		t.Logf("%s: %v", c[0], time.Since(done))
	}
	expectIdle(t, f)
}

func testPackages(t *testing.T) {
	f := start(t, `mkdir -p p/DEBIAN; chmod 755 p/DEBIAN; printf 'Package: lab\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n' >p/DEBIAN/control
printf '#!/bin/sh\nwhile test -e /run/hold; do touch /run/held; sleep 0.1; done\n' >p/DEBIAN/postinst; chmod 755 p/DEBIAN/postinst; dpkg-deb -b p lab.deb; sudo dpkg -i lab.deb`)
	f.watch(managed(wire.ChangePackage, "lab"), managed(wire.ChangeUser, "deploy"))
	var calls atomic.Int32
	f.Subscribe(func(string) { calls.Add(1) })
	f.shell("sudo touch /run/hold")
	dpkg := exec.CommandContext(t.Context(), "sudo", "dpkg", "-i", f.root+"/lab.deb")
	must(t, dpkg.Start())
	testwait.Until(t, "the script of the package to run", func() bool { _, err := os.Stat("/run/held"); return err == nil })
	f.awaitDeferral()
	f.shell("sudo rm /run/hold")
	must(t, dpkg.Wait())
	f.shell("sudo rm /run/held")
	f.expect("")
	if calls.Load() != 0 {
		t.Error("expected no hint for a reinstallation")
	}
	f.shell("sudo apt-get -y remove lab")
	done := time.Now()
	f.expect("lab")
	t.Logf("removal: %v", time.Since(done))
	f.shell("sudo dpkg -i lab.deb; sudo usermod -aG games deploy")
	f.expect("deploy")
	f.shell("sudo gpasswd -d deploy games")
	f.expect("")
}

func testPermissions(t *testing.T) {
	f := start(t, "mkdir -p closed passage/open; touch f closed/f passage/open/f; chmod 600 f; chmod 0 closed; chmod 100 passage")
	defer f.shell("chmod 700 closed passage")
	shadow, user := managed(wire.ChangeFile, "/etc/shadow"), managed(wire.ChangeUser, "deploy")
	hint := f.watch(shadow, user, f.path("f"), f.path("closed"), f.path("closed/f"), f.path("passage/open/f"))
	if diff := cmp.Diff([]wire.Resource{shadow.Resource, f.path("closed/f").Resource, user.Resource}, f.Denied(key)); diff != "" || hint.Watched != 4 {
		t.Errorf("expected 4 watched resources, got %+v\n%s", hint, diff)
	}
	for _, c := range [][2]string{{"chmod 0 f", "f"}, {"chmod 600 f", ""}, {"chmod 300 passage; mv passage/open passage/moved", "f"}} {
		f.shell(c[0])
		f.expect(c[1])
	}
}

package watch

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"volant/hostagent/modules/sandbox"
	"volant/internal/testwait"
	"volant/wire"
)

func TestAccounts(t *testing.T) {
	sandbox.New(t)
	f := start(t, `echo ann:x:7001:7001::/:/bin/sh >>/etc/passwd; echo 'ann:!:1::::::' >>/etc/shadow; echo team:x:7002:ann,bin >>/etc/group`)
	for _, c := range [][2]string{
		{"echo bob:x:7003:7003::/:/bin/sh >>/etc/passwd; sed -i s/ann,bin/bin,ann/ /etc/group", ""},
		{"sed -i /^ann/s/sh$/false/ /etc/passwd", "ann"},
		{"sed -i '/^ann/s/!/*/' /etc/shadow", "ann"},
		{"echo other:x:7004:ann >>/etc/group", "ann"},
		{"sed -i /^team/s/$/,bob/ /etc/group", "team"},
		{"sed -i /^team/d /etc/group", "team ann"},
		{"echo eve:x:7005:7005::/:/bin/sh >>/etc/passwd", "eve"},
	} {
		f.watch(managed(wire.ChangeUser, "ann"), managed(wire.ChangeUser, "eve"), managed(wire.ChangeGroup, "team"))
		f.shell(c[0])
		f.expect(c[1])
	}
}

func TestDpkgAndAPK(t *testing.T) {
	sandbox.New(t, "/usr/lib")
	f := start(t, `cd /var/lib; mkdir -p dpkg /lib/apk/db; touch dpkg/lock-frontend
printf 'Package: %s\nStatus: install ok installed\nArchitecture: amd64\nVersion: 1\n\n' dpkg one two >dpkg/status
printf 'P:%s\nV:1\n\n' musl busybox >/lib/apk/db/installed`)
	f.watch(managed(wire.ChangePackage, "one"), managed(wire.ChangePackage, "musl"), managed(wire.ChangePackage, "telnet*"))
	f.shell("sed -i s/two/three/ /var/lib/dpkg/status; sed -i s/busybox/bash/ /lib/apk/db/installed")
	f.expect("")

	lock, err := os.OpenFile("/var/lib/dpkg/lock-frontend", os.O_RDWR, 0)
	must(t, err)
	must(t, unix.FcntlFlock(lock.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
	f.shell("sed -i s/one/telnetd/ /var/lib/dpkg/status")
	testwait.Until(t, "the transaction to be noticed", func() (waits bool) {
		f.locked(func() { waits = !f.packages.locked.IsZero() })
		return waits
	})
	if hint := f.Status(key); hint.Serial != 0 {
		t.Errorf("expected no hint during the transaction, got %+v", hint)
	}
	must(t, lock.Close())
	f.expect("one telnet*")
	f.shell("sed -i s/telnetd/one/ /var/lib/dpkg/status; sed -i s/V:1/V:2/ /lib/apk/db/installed")
	f.expect("musl")
}

func TestSelects(t *testing.T) {
	for name, want := range map[string]bool{
		"nginx": true, "nginx.x86_64": true, "nginx:amd64": true, "ngi*": true, "nginx-1.20": true, "nginx-1.20.1-4.x86_64": true,
		"nginx-core": false, "ngin": false, "nginx-2": false, "[": false,
	} {
		if got := selects(name, "nginx:x86_64", "1:1.20.1-4 installed false"); got != want {
			t.Errorf("%s: expected %t", name, want)
		}
	}
}

func releaseTier(t *testing.T) {
	t.Helper()
	if os.Getenv("VOLANT_TEST_RELEASE") != "1" {
		t.Skip("runs in make test-release")
	}
}

func TestRPM(t *testing.T) {
	releaseTier(t)
	sandbox.New(t).Start(t, sandbox.RPMSystem)
	f := start(t, "")
	f.watch(managed(wire.ChangePackage, "lab-old"), managed(wire.ChangePackage, "lab.dot"), managed(wire.ChangePackage, "lab-one.noarch"))
	const install = "rpm -U /srv/rpm/repo/noarch/"
	for _, c := range [][2]string{
		{install + "lab-other*", ""}, {"rpm -e lab.dot lab-one", "lab-one.noarch lab.dot"},
		{install + "lab.dot*; " + install + "lab-one*", ""}, {install + "lab-old-2*", "lab-old"},
	} {
		f.shell(c[0])
		f.expect(c[1])
	}
}

// onHostVariable tells the test program that it runs on a lab host.
const onHostVariable = "VOLANT_TEST_WATCH_HOST"

func TestSystemdHost(t *testing.T) {
	if os.Getenv(onHostVariable) != "" {
		t.Run("units", testUnits)
		t.Run("packages", testPackages)
		if os.Geteuid() != 0 {
			t.Run("permissions", testPermissions)
		}
		return
	}
	releaseTier(t)
	if os.Geteuid() != 0 {
		t.Skip("a systemd host needs root")
	}
	dir := t.TempDir()
	lab := func(args ...string) {
		t.Helper()
		out, err := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant-lab"), args...).CombinedOutput()
		if t.Logf("%s", out); err != nil {
			t.Fatalf("volant-lab %s: %v", strings.Join(args, " "), err)
		}
	}
	t.Cleanup(func() { lab("down", "--dir", dir) })
	lab("systemd", "up", "--hosts", "1", "--dir", dir)
	program, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	must(t, os.WriteFile(dir+"/hosts/h1/root/usr/local/bin/watch.test", program, 0o755))
	for _, user := range []string{"root", "deploy"} {
		lab("exec", "--dir", dir, "h1", "su - "+user+" -c '"+onHostVariable+"=1 watch.test -test.v -test.run ^TestSystemdHost$'")
	}
}

func testUnits(t *testing.T) {
	f := &fixture{t: t, root: t.TempDir()}
	f.open(t.TempDir(), defaultTiming)
	f.locked(func() { f.timing.cost = 0 })
	f.shell(`printf '[Service]\nExecStartPre=sleep 1\nExecStart=sleep 1d\n[Install]\nWantedBy=multi-user.target\nAlias=alias.service\n' >lab.service
sudo cp lab.service /etc/systemd/system; sudo systemctl daemon-reload; sudo systemctl enable --now lab`)
	shallow := managed(wire.ChangeUnit, "lab.service")
	shallow.Shallow = true
	hint := f.watch(managed(wire.ChangeUnit, "lab"), managed(wire.ChangeUnit, "alias"), shallow, managed(wire.ChangeUnit, "missing"), managed(wire.ChangeUnit, "getty@"))
	if hint.Watched != 5 {
		t.Fatalf("expected 5 watched units, got %+v", hint)
	}
	var calls atomic.Int32
	f.Subscribe(func(string) { calls.Add(1) })
	f.shell("sudo systemctl restart lab; sudo systemctl daemon-reload")
	if f.expect(""); calls.Load() != 0 {
		t.Error("expected no hint for a restart")
	}
	const link = "/etc/systemd/system/multi-user.target.wants/lab.service"
	for _, c := range [][2]string{
		{"systemctl stop lab", "alias lab"}, {"systemctl start lab", ""},
		{"systemctl disable lab", "alias lab lab.service"}, {"systemctl enable lab", ""},
		{"rm " + link + " /etc/systemd/system/alias.service", "alias lab lab.service"}, {"systemctl enable lab", ""},
		{"systemctl mask missing", "missing"}, {"systemctl unmask missing", ""},
		{"systemctl daemon-reexec", ""}, {"systemctl kill -s KILL lab", "alias lab"}, {"systemctl start lab", ""},
		{"systemctl restart dbus", ""}, {"systemctl stop lab", "alias lab"}, {"systemctl start lab", ""},
	} {
		t.Log(c[0])
		f.shell("sudo " + c[0])
		f.expect(c[1])
	}
	expectIdle(t, f)
}

func testPackages(t *testing.T) {
	f := start(t, `mkdir -p p/DEBIAN; chmod 755 p/DEBIAN; printf 'Package: lab\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n' >p/DEBIAN/control
printf '#!/bin/sh\nsleep 1\n' >p/DEBIAN/postinst; chmod 755 p/DEBIAN/postinst; dpkg-deb -b p lab.deb; sudo dpkg -i lab.deb`)
	f.watch(managed(wire.ChangePackage, "lab"), managed(wire.ChangeUser, "deploy"))
	var calls atomic.Int32
	f.Subscribe(func(string) { calls.Add(1) })
	f.shell("sudo dpkg -i lab.deb")
	if f.expect(""); calls.Load() != 0 {
		t.Error("expected no hint for a reinstallation")
	}
	f.shell("sudo apt-get -y remove lab")
	f.expect("lab")
	f.shell("sudo dpkg -i lab.deb; sudo usermod -aG games deploy")
	f.expect("deploy")
	f.shell("sudo gpasswd -d deploy games")
	f.expect("")
}

func testPermissions(t *testing.T) {
	f := start(t, "mkdir -p closed passage/open; touch f closed/f passage/open/f; chmod 0 closed; chmod 100 passage")
	defer f.shell("chmod 700 closed passage")
	shadow := managed(wire.ChangeFile, "/etc/shadow")
	hint := f.watch(shadow, f.path("f"), f.path("closed"), f.path("closed/f"), f.path("passage/open/f"))
	if diff := cmp.Diff([]wire.Resource{shadow.Resource, f.path("closed/f").Resource}, f.Denied(key)); diff != "" || hint.Watched != 3 {
		t.Errorf("expected 3 watched files, got %+v\n%s", hint, diff)
	}
	for _, c := range [][2]string{{"chmod 0 f", "f"}, {"chmod 644 f", ""}, {"chmod 300 passage; mv passage/open passage/moved", "f"}} {
		f.shell(c[0])
		f.expect(c[1])
	}
}

// expectIdle checks that the process, once it has settled, stays asleep.
func expectIdle(t *testing.T, f *fixture) {
	t.Helper()
	usage := func() (wakeups int64, cpu time.Duration) {
		var u unix.Rusage
		must(t, unix.Getrusage(unix.RUSAGE_SELF, &u))
		return int64(u.Nvcsw), time.Duration(u.Utime.Nano() + u.Stime.Nano()) //nolint:unconvert // the type depends on the architecture
	}
	f.settled()
	time.Sleep(3 * time.Second) // for late signals, and the runtime's work after a collection
	wakeups, cpu := usage()
	time.Sleep(10 * time.Second) // the measurement
	laterWakeups, laterCPU := usage()
	wakeups, cpu = laterWakeups-wakeups, laterCPU-cpu
	if t.Logf("10 idle seconds: %d wakeups, %v of CPU", wakeups, cpu); wakeups > 20 || cpu > 10*time.Millisecond {
		t.Error("expected at most the 20 wakeups and 10 ms that the test itself may cause")
	}
}

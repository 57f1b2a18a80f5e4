package modules

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

const diversions = `dpkg-divert --quiet --no-rename --local --add /etc/one
	dpkg-divert --quiet --no-rename --package mine --divert /etc/two.old --add /etc/two`

func TestDpkgDivertIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "dpkg-divert")
	d := general(t, systemWide(t))
	d.box.Start(t, diversions)
	arg := with("path", "/etc/one")
	d.withAndWithoutDiff(t, "community.general.dpkg_divert", []diffCase{
		{name: "local", args: arg("rename", true)},
		{name: "of a package", args: arg("path", "/etc/two", "holder", "mine", "divert", "/etc/two.old")},
		{name: "absent", args: arg("path", "/etc/three", "state", "absent")},
		{name: "new", args: arg("path", "/etc/three", "holder", "LOCAL"), handBack: true},
		{name: "other holder", args: arg("holder", "mine"), handBack: true, once: true},
		{name: "other target", args: arg("divert", "/etc/one.old"), handBack: true, once: true},
		{name: "to remove", args: arg("state", "absent"), handBack: true, once: true},
		{name: "target of another", args: arg("path", "/etc/two.old", "state", "absent"), handBack: true, once: true},
		{name: "unclean", args: arg("path", "//etc/one", "state", "absent"), handBack: true, once: true},
	})
}

func TestDpkgDivertIsAskedOnce(t *testing.T) {
	testneed.Programs(t, "dpkg-divert")
	sandbox.New(t).Start(t, diversions)
	cache := t.TempDir()
	runs := func(noFastPaths bool, vars ...string) (n int) {
		t.Helper()
		time.Sleep(30 * time.Millisecond) // for the files to settle
		env := &native.Env{Umask: -1, NoLog: true, Cache: cache, NoFastPaths: noFastPaths, Forked: func(int) { n++ }, Environ: append(vars, "PATH=/usr/bin:/usr/sbin")}
		_, err := Lookup("community.general.dpkg_divert")(t.Context(), env, value.DictOf("path", "/etc/one"))
		must(t, err)
		return n
	}
	for _, input := range []string{"diversions", "status", "updates"} {
		sandbox.Shell("touch /var/lib/dpkg/"+input)(t, cache)
		if first, second := runs(false), runs(false); first != 1 || second != 0 {
			t.Errorf("after a change of %s: got %d and %d programs, want 1 and 0", input, first, second)
		}
	}
	if without, locale := runs(true), runs(false, "LC_ALL=POSIX"); without != 1 || locale != 1 {
		t.Errorf("got %d programs without fast paths and %d in another locale, want 1 each", without, locale)
	}
}

func TestAlternativesIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "update-alternatives", "dpkg")
	d := general(t, systemWide(t))
	d.box.Start(t, `cd /opt; touch a b a.1
		update-alternatives --quiet --install /opt/tool tool /opt/a 20 --slave /opt/tool.1 tool.1 /opt/a.1
		update-alternatives --quiet --install /opt/tool tool /opt/b 10
		update-alternatives --quiet --install /opt/x-y x-y /opt/a 1`)
	manual := sandbox.Shell("update-alternatives --quiet --set tool /opt/b")
	arg := with("name", "tool", "path", "/opt/a")
	d.withAndWithoutDiff(t, "community.general.alternatives", []diffCase{
		{name: "selected", args: arg("priority", int64(20), "link", "/opt/other")},
		{name: "auto", args: arg("path", "/opt/b", "state", "auto")},
		{name: "present", args: arg("state", "present"), setup: manual},
		{name: "absent", args: arg("path", "/opt/c", "state", "absent")},
		{name: "name with a hyphen", args: arg("name", "x-y")},
		{name: "not selected", args: arg("path", "/opt/b"), handBack: true},
		{name: "manual", args: arg("state", "auto"), setup: manual, handBack: true, once: true},
		{name: "other priority", args: arg("priority", int64(5)), handBack: true, once: true},
		{name: "to remove", args: arg("state", "absent"), handBack: true, once: true},
		{name: "no group", args: arg("name", "none"), handBack: true, once: true},
	})
}

func TestLocaleGenIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	if !native.Exists("/etc/locale.gen") || !native.Exists("/usr/lib/locale/C.utf8") {
		t.Skip("needs the package locales, and the locale C.UTF-8")
	}
	general(t, systemWide(t)).withAndWithoutDiff(t, "community.general.locale_gen", []diffCase{
		{name: "present", args: value.DictOf("name", "C.UTF-8")},
		{name: "several", args: value.DictOf("name", value.Strings("C.utf8", "POSIX"))},
		{name: "one is missing", args: value.DictOf("name", value.Strings("C.UTF-8", "xx_XX.UTF-8")), handBack: true, once: true},
		{name: "to remove", args: value.DictOf("name", "C.UTF-8", "state", "absent"), handBack: true, once: true},
		{name: "no locale.gen", args: value.DictOf("name", "C.UTF-8"), setup: sandbox.Shell("rm /etc/locale.gen"), handBack: true, once: true},
	})
}

func TestTimezoneIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "dpkg-reconfigure", "hwclock")
	if !native.Exists("/usr/share/zoneinfo/Asia/Tokyo") {
		t.Skip("needs tzdata")
	}
	d := general(t, systemWide(t, "/usr/bin"))
	if d.has(compat.LegacyImportsDeprecated) {
		t.Skip("with this ansible-core, the controller runs the module of community.general 11 in Python")
	}
	// The machine's own timedatectl would ask the machine's own systemd. TestUnchangedModules has a
	// real one.
	d.box.Start(t, `echo Asia/Tokyo >/etc/timezone; ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime
		rm -f /usr/bin/timedatectl; printf '#!/bin/sh\nexec cat /etc/status\n' >/usr/bin/timedatectl; chmod 755 /usr/bin/timedatectl`)
	status := func(zone string) func(*testing.T, string) {
		return sandbox.Shell(`printf '      Time zone: ` + zone + ` (JST, +0900)\nRTC in local TZ: no\n' >/etc/status`)
	}
	arg := with("name", "Asia/Tokyo")
	d.withAndWithoutDiff(t, "community.general.timezone", []diffCase{
		{name: "systemd", args: arg("rtc", "UTC"), setup: status("Asia/Tokyo")},
		{name: "only the clock", args: value.DictOf("hwclock", "UTC"), setup: status("UTC")},
		{name: "systemd is not running", args: arg()},
		{name: "no systemd", args: arg(), setup: sandbox.Shell("rm /usr/bin/timedatectl")},
		{name: "systemd has another zone", args: arg(), setup: status("UTC"), handBack: true, once: true},
		{name: "other clock", args: arg("hwclock", "local"), setup: status("Asia/Tokyo"), handBack: true, once: true},
		{name: "other link", args: arg(), setup: sandbox.Shell("ln -sf /usr/share/zoneinfo/UTC /etc/localtime"), handBack: true, once: true},
		{name: "other file", args: arg(), setup: sandbox.Shell("echo UTC >/etc/timezone"), handBack: true, once: true},
		{name: "unknown", args: arg("name", "Asia"), handBack: true, once: true},
	})
}

// withKernelModules gives the test's mount namespace a /proc/modules with this content, since a
// test must not load modules, and some kernels lack the file.
func withKernelModules(t *testing.T, content string) {
	t.Helper()
	original, view := t.TempDir(), t.TempDir()
	sandbox.Mounted(t, original, syscall.Mount("/proc", original, "", syscall.MS_BIND|syscall.MS_REC, ""))
	entries, err := os.ReadDir(original)
	must(t, err)
	for _, e := range entries {
		if e.Name() != "modules" {
			must(t, os.Symlink(filepath.Join(original, e.Name()), filepath.Join(view, e.Name())))
		}
	}
	must(t, os.WriteFile(filepath.Join(view, "modules"), []byte(content), 0o444))
	sandbox.Mounted(t, "/proc", syscall.Mount(view, "/proc", "", syscall.MS_BIND, ""))
}

func TestModprobeIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	d := general(t, systemWide(t, "/usr/lib"))
	// No case runs modprobe, which only has to exist.
	d.box.Start(t, `ln -s /bin/false /usr/local/sbin/modprobe; dir=/usr/lib/modules/$(uname -r)
		mkdir -p $dir /etc/modules-load.d /etc/modprobe.d; echo kernel/fs/built-in.ko >$dir/modules.builtin
		printf '#idle\n one_a # why\n' >/etc/modules-load.d/a.conf
		printf 'options one_a x=1\noptions one_a y=2;c d\noptions one_a z=1 w=2\n' >/etc/modprobe.d/a.conf`)
	withKernelModules(t, "one_a 16384 0 - Live 0x0000000000000000\n")
	arg := with("name", "one_a")
	d.test(t, "community.general.modprobe", []diffCase{
		{name: "loaded", args: arg("name", "one-a", "params", "p=1")},
		{name: "built in", args: arg("name", "built-in")},
		{name: "absent", args: arg("name", "idle", "state", "absent", "persistent", "absent")},
		{name: "persistent", args: arg("persistent", "present", "params", "y=2 x=1")},
		{name: "not loaded", args: arg("name", "one"), handBack: true, once: true},
		{name: "to unload", args: arg("state", "absent"), handBack: true, once: true},
		{name: "other options", args: arg("persistent", "present", "params", "x=1"), handBack: true, once: true},
		{name: "not persistent", args: arg("name", "built-in", "persistent", "present"), handBack: true},
		{name: "still persistent", args: arg("persistent", "absent"), handBack: true, once: true},
	})
}

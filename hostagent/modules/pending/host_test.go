package pending

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/internal/updates"
)

// tree creates files, given as pairs of path and content, and returns their root.
func tree(t *testing.T, files ...string) string {
	t.Helper()
	root := t.TempDir()
	write(t, root, files...)
	return root
}

func write(t *testing.T, root string, files ...string) {
	t.Helper()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(root, files[i])
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(files[i+1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// x86Image returns the start of a kernel image with that description.
func x86Image(description string) string {
	image := make([]byte, 0x300)
	copy(image[0x202:], "HdrS")
	binary.LittleEndian.PutUint16(image[0x20e:], 0x100)
	return string(image) + description + "\x00"
}

func TestKernelIsOutdatedOnlyByItsOwnFlavor(t *testing.T) {
	const debian, redhat = "6.1.0-9-amd64", "5.14.0-70.el9.x86_64"
	current, rebuilt := x86Image(debian+" (a@b) #1 SMP 6.1.27-1"), x86Image(debian+" (a@b) #1 SMP 6.1.27-2")
	for name, c := range map[string]struct {
		release   string
		files     []string
		afterBoot bool // the files were created after the boot
		want      string
	}{
		"newest runs":      {debian, []string{"boot/vmlinuz-" + debian, current, "boot/vmlinuz-6.1.0-8-amd64", ""}, true, ""},
		"newer":            {debian, []string{"boot/vmlinuz-" + debian, current, "boot/vmlinuz-6.1.0-10-amd64", ""}, false, "kernel 6.1.0-10-amd64 is installed"},
		"next release":     {debian, []string{"boot/vmlinuz-6.12.43+deb13-amd64", ""}, false, "kernel 6.12.43+deb13-amd64 is installed"},
		"other flavor":     {debian, []string{"boot/vmlinuz-" + debian, current, "boot/vmlinuz-6.1.0-10-rt-amd64", ""}, false, ""},
		"removed":          {debian, []string{"boot/vmlinuz-6.1.0-8-amd64", ""}, false, "kernel 6.1.0-8-amd64 is installed"},
		"rebuilt":          {debian, []string{"boot/vmlinuz-" + debian, rebuilt}, false, "replaced by another build"},
		"no header, new":   {debian, []string{"boot/vmlinuz-" + debian, "arm"}, true, "replaced by another build"},
		"no header, old":   {debian, []string{"boot/vmlinuz-" + debian, "arm"}, false, ""},
		"renamed, new":     {debian, []string{"boot/vmlinuz-7-amd64", current}, true, "kernel 7-amd64 is installed"},
		"renamed, booted":  {debian, []string{"boot/vmlinuz-7-amd64", current}, false, ""},
		"external":         {debian, nil, false, ""},
		"unmounted /boot":  {debian, []string{"lib/modules/" + debian + "/modules.dep", ""}, false, "error: no image"},
		"only other":       {debian, []string{"boot/vmlinuz-6.1.0-10-cloud-amd64", ""}, false, "error: no image"},
		"rpm newer":        {redhat, []string{"lib/modules/5.14.0-162.6.1.el9_1.x86_64/vmlinuz", ""}, false, "kernel 5.14.0-162.6.1.el9_1.x86_64 is"},
		"rpm other flavor": {redhat, []string{"boot/vmlinuz-" + redhat, "", "boot/vmlinuz-5.14.0-162.el9.x86_64+debug", "", "boot/vmlinuz-5.15.0-1.el9uek.x86_64", "", "boot/vmlinuz-0-rescue-1", ""}, false, ""},
	} {
		running, manager := kernel{c.release, "#1 SMP 6.1.27-1", time.Now().Add(time.Hour)}, "apt"
		if c.afterBoot {
			running.booted = time.Now().Add(-time.Hour)
		}
		if c.release == redhat {
			manager = "dnf"
		}
		got, err := running.outdated(tree(t, c.files...), manager)
		if err != nil {
			got.text = "error: " + err.Error()
		}
		if (got.text == "") != (c.want == "") || !strings.Contains(got.text, c.want) {
			t.Errorf("%s: got %q, want %q", name, got.text, c.want)
		}
	}
}

func TestContainerIgnoresRebootRequestsOfKernels(t *testing.T) {
	root := tree(t, "run/reboot-required", "", "run/reboot-required.pkgs", "linux-base\nlinux-base\n", ".dockerenv", "")
	if got := requestedReboot(root, inContainer(root)); got.text != "" {
		t.Errorf("in a container: got %q, want no reason", got.text)
	}
	if got := requestedReboot(root, false); got.text != "requested by linux-base" || got.since.IsZero() {
		t.Errorf("on a host: got %+v, want the package and a time", got)
	}
}

func TestOutdatedServicesAreThoseOfTheHostWithReplacedCode(t *testing.T) {
	const library = "/usr/lib/libssl.so.3"
	root := tree(t, "run/systemd/system/unit", "", "root/srv/my app", "", "pid", "", "other/root/file", "", "other/pid", "")
	for _, p := range []struct{ pid, group, mode, file, root, namespace string }{
		{"1", "/init.scope", "r-xp", library, "root", "pid"},
		{"2", "/system.slice/dbus.service", "r-xp", library, "root", "pid"},
		{"3", "/system.slice/system-web.slice/web@a.service/worker", "r-xp", library, "root", "pid"},
		{"4", "/system.slice/app.service", "r-xp", "/srv/my app", "root", "pid"},
		{"5", "/system.slice/chroot.service", "r-xp", library, "other/root", "pid"},
		{"6", "/system.slice/privatepids.service", "r-xp", library, "root", "other/pid"},
		{"7", "/user.slice/user-1.slice/user@1.service/app.slice/sync.service", "r-xp", library, "root", "pid"},
		{"10", "/system.slice/container.service", "r-xp", library, "other/root", "other/pid"},
		{"11", "/system.slice/docker-1.scope", "r-xp", library, "other/root", "pid"},
		{"12", "/user.slice/user-1.slice/session-1.scope", "r-xp", library, "root", "pid"},
		{"13", "/user.slice/user-1.slice/user@1.service/init.scope", "r-xp", library, "root", "pid"},
		{"8", "/user.slice/user-2.slice/user@2.service/init.scope", "r-xp", library, "root", "pid"},
		{"14", "/system.slice/volant-agent.service", "r-xp", library, "root", "pid"},
		{"15", "/system.slice/data.service", "r--p", "/usr/lib/locale/locale-archive", "root", "pid"},
		{"16", "/system.slice/jit.service", "r-xp", "/memfd:jit", "root", "pid"},
		{"17", "/system.slice/java.service", "r-xp", "/tmp/jni.so", "root", "pid"},
		{"18", "/system.slice/java.service", "r-xp", "/var/lib/java/jni.so", "root", "pid"},
	} {
		dir := root + "/proc/" + p.pid
		write(t, dir, "comm", "systemd\n", "cgroup", "2:cpu:/other.service\n1:name=systemd:/\n0::"+p.group+"\n", "ns/mnt", "",
			"maps", "1-2 r-xp 0 08:01 5   /usr/lib/libc.so.6\n2-3 "+p.mode+" 0 08:01 6   "+p.file+" (deleted)\n")
		for link, target := range map[string]string{"/root": p.root, "/ns/pid": p.namespace} {
			if err := os.Symlink(root+"/"+target, dir+link); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(t, root, "proc/19/ended", "", "proc/8/comm", "(sd-pam)\n")
	want := []updates.Service{
		{Name: "app.service", File: "/srv/my app"},
		{Name: "chroot.service", File: library},
		{Name: "dbus.service", File: library, NeedsReboot: true},
		{Name: "privatepids.service", File: library},
		{Name: "systemd", File: library},
		{Name: "user@1.service", File: library},
		{Name: "user@1.service/sync.service", File: library},
		{Name: "web@a.service", File: library},
	}
	got, err := new(Host).outdatedServices(t.Context(), root)
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("services (-want +got):\n%s\nerror: %v", diff, err)
	}

	write(t, root, "proc/20/cgroup", "0::/system.slice/unreadable.service\n", "proc/20/maps/directory", "")
	if _, err := new(Host).outdatedServices(t.Context(), root); err == nil {
		t.Error("got an answer although a process cannot be read, want an error")
	}
}

package idle

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/internal/mounts"
)

func TestNeedOfCommands(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "offboard"), []byte("#!/bin/sh\nset -e\nuserdel -r \"$1\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	const none, users, removes, mounts = "", "users", "users removes", "mounts"
	for _, c := range []struct {
		argv []string
		want string
	}{
		{[]string{"/usr/sbin/userdel", "-r", "app"}, removes},
		{[]string{"/usr/sbin/usermod", "-a", "-G", "docker", "app"}, none},
		{[]string{"/usr/sbin/usermod", "-aG", "docker", "app"}, none},
		{[]string{"/usr/sbin/usermod", "-u", "700", "app"}, removes},
		{[]string{"/usr/sbin/usermod", "--login", "b", "app"}, removes},
		{[]string{"/bin/sh", "-c", "id app && deluser app; true"}, removes},
		{[]string{"/bin/sh", "-c", "$(which userdel) app"}, removes},
		{[]string{"./offboard", "app"}, removes},
		{[]string{"sh", filepath.Join(dir, "offboard"), "app"}, removes},
		{[]string{"/bin/sh", "-c", "exec " + filepath.Join(dir, "offboard") + " app"}, removes},
		{[]string{"pgrep", "-u", "app"}, users},
		{[]string{"pgrep", "nginx"}, none},
		{[]string{"ps", "-e"}, none},
		{[]string{"apt-get", "-y", "purge", "nginx"}, removes + " unnamed"},
		{[]string{"apt-get", "-y", "install", "nginx"}, none},
		{[]string{"umount", "/srv"}, mounts},
		{[]string{"mount", "/srv"}, none},
		{[]string{"mount", "-o", "remount,ro", "/srv"}, mounts},
		{[]string{"systemctl", "stop", "srv.mount"}, mounts},
		{[]string{"systemctl", "restart", "nginx"}, none},
		{[]string{"echo", "a userdel-like word"}, none},
	} {
		n, got := needOf(c.argv, dir), ""
		for _, w := range []struct {
			is   bool
			name string
		}{{n.users, "users"}, {n.removes, "removes"}, {n.unnamed, "unnamed"}, {n.mounts, "mounts"}} {
			if w.is && got != "" {
				got += " "
			}
			if w.is {
				got += w.name
			}
		}
		if got != c.want {
			t.Errorf("%q needs %q, want %q", c.argv, got, c.want)
		}
	}
}

func TestMountPointsFollowTheCommand(t *testing.T) {
	const info = `22 1 8:1 / / rw - ext4 /dev/sda1 rw
23 22 0:5 / /proc rw - proc proc rw
30 22 8:2 / /home rw - ext4 /dev/sda2 rw
31 22 8:3 / /srv/my\040data rw - ext4 /dev/vg/data rw
`
	for command, want := range map[string][]string{
		"umount /home/": {"/home"}, "umount /dev/sda2": {"/home"}, "systemctl stop home.mount": {"/home"},
		"umount -a": {"/home", "/srv/my data"}, "umount /dev/vg/data": {"/srv/my data"},
	} {
		if diff := cmp.Diff(want, mountPoints(needOf([]string{"sh", "-c", command}, "/"), mounts.Parse(info))); diff != "" {
			t.Errorf("%s: %s", command, diff)
		}
	}
}

func BenchmarkNeedOf(b *testing.B) {
	for b.Loop() {
		needOf([]string{"/usr/bin/systemctl", "show", "nginx"}, "/")
	}
}

package secrets

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/setup/settings"
)

func TestGroupWithOtherMembersIsRecognized(t *testing.T) {
	const passwd = "root:x:0:0::/:\nserver:x:500:500::/:\nann:x:1000:100::/:\n"
	for _, c := range []struct {
		name, group, nsswitch string
		gid                   uint32
		want                  bool
	}{
		{"unknown group", "", "passwd: files extrausers\ngroup: files [SUCCESS=merge] systemd\nhosts: dns", 2000, false},
		{"only the owner and root", "ops:x:2000:server,root", "", 2000, false},
		{"another member", "ops:x:2000:server,ann", "", 2000, true},
		{"another user's primary group", "users:x:100:", "", 100, true},
		{"directory service", "", "group: files sss", 2000, true},
	} {
		etc := t.TempDir()
		write(t, etc+"/passwd", passwd, 0o644)
		write(t, etc+"/group", c.group, 0o644)
		write(t, etc+"/nsswitch.conf", c.nsswitch, 0o644)
		if got := hasOtherMembers(etc, c.gid, 500); got != c.want {
			t.Errorf("%s: expected %t", c.name, c.want)
		}
	}
}

// volumes makes the volumes of a pod in the current directory, as the kubelet does, and
// directories that only resemble them.
const volumes = `
for dir in secret writable plain; do
	mkdir $dir
	mount -t tmpfs -o mode=755 tmpfs $dir
	mkdir -p $dir/..2026_01_02_03_04_05.678/nested
	for file in 644 440 nested/644; do
		echo text >$dir/..2026_01_02_03_04_05.678/$file
		chmod ${file#*/} $dir/..2026_01_02_03_04_05.678/$file
	done
	ln -s ..2026_01_02_03_04_05.678 $dir/..data
	ln -s ..data/644 ..data/440 ..data/nested $dir
done
echo text | tee plain/file subpath >mounted
chmod 644 plain/file
mount --bind -o ro secret/644 subpath
mount --bind -o ro plain/file mounted
mount -o remount,ro secret
mount -o remount,ro plain

mkdir volume ordinary etc
echo text | tee volume/660 volume/664 >ordinary/660
chgrp -R 2000 volume ordinary
chmod 660 volume/660 ordinary/660
chmod 664 volume/664
chmod 2770 volume
cp -a volume team
chgrp -R 100 team
chmod 2770 team
echo ann:x:1000:100::/: >etc/passwd
touch etc/group
mount --bind etc /etc
exec "$0" -test.run '^TestFilesOfKubernetesVolumesAreRead$'`

func TestFilesOfKubernetesVolumesAreRead(t *testing.T) {
	if os.Getenv("VOLANT_TEST_CHILD") == "" {
		if os.Geteuid() != 0 {
			t.Skip("needs root")
		}
		program, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", volumes, program)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "VOLANT_TEST_CHILD=volumes")
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	alone, withUsers := settings.Defaults(), settings.Defaults()
	withUsers.Projects = map[string]settings.Project{"shop": {User: "shop"}}
	for name, want := range map[string]bool{
		"secret/644": true, "secret/440": true, "secret/nested/644": true, "subpath": true, "volume/660": true,
		"writable/644": false, "writable/440": false, "plain/file": false, "mounted": false,
		"volume/664": false, "ordinary/660": false, "team/660": false,
	} {
		path, _ := filepath.Abs(name)
		_, err := readPrivate(path, alone)
		refused := err != nil && strings.Contains(err.Error(), "readable by other users")
		if (err == nil) != want || refused == want {
			t.Errorf("%s: expected it to be read: %t; got %v", name, want, err)
		}
	}
	dir, _ := os.Getwd()
	if _, err := readPrivate(dir+"/secret/644", withUsers); err == nil {
		t.Error("expected an error for a file that the users of projects can read")
	}
	if _, err := readPrivate(dir+"/secret/440", withUsers); err != nil {
		t.Errorf("expected to read a file that the users of projects cannot, got %v", err)
	}
}

func TestCheckReportsFilesThatCannotBeRead(t *testing.T) {
	for _, c := range []struct {
		key, file fs.FileMode
		want      string
	}{{0o600, 0o600, ""}, {0o644, 0o600, "seal.key is readable"}, {0o600, 0o644, "the secret token cannot be read"}} {
		dir, set := t.TempDir(), settings.Defaults()
		set.Secrets = map[string]settings.Secret{"token": {File: write(t, dir+"/token", "text", c.file)}}
		s := New(dir, set, nil)
		if _, err := s.sealed.Derive("test"); err != nil { // there is a key, but no sealed secret
			t.Fatal(err)
		}
		if err := os.Chmod(s.sealed.Key(), c.key); err != nil {
			t.Fatal(err)
		}
		err := errors.Join(s.Check(t.Context()))
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("expected the error %q, got %v", c.want, err)
		}
	}
}

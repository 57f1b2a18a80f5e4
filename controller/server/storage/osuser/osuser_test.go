package osuser

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// unknownUser is a user that this machine does not have.
func unknownUser(t *testing.T) *User {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("needs root to run as another user")
	}
	return &User{Name: "stranger", Home: "/", uid: 64873, gid: 64874}
}

// TestDoAccessesFilesAsUser: files are opened and created as the user, while other goroutines continue as the server.
func TestDoAccessesFilesAsUser(t *testing.T) {
	u := unknownUser(t)
	top, err := os.MkdirTemp("", "osuser-") //nolint:usetesting // others cannot enter that of a test
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(top) //nolint:errcheck // a directory of the test
	secret, theirs := filepath.Join(top, "secret"), filepath.Join(top, "theirs")
	err = errors.Join(os.Chmod(top, 0o755), os.WriteFile(secret, nil, 0o600), os.Mkdir(theirs, 0o700), os.Chown(theirs, u.uid, u.gid), os.Symlink(secret, filepath.Join(theirs, "link")))
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			for range 20 {
				if err := u.Do(func() error { _, err := os.ReadFile(filepath.Join(theirs, "link")); return err }); !errors.Is(err, fs.ErrPermission) {
					t.Errorf("a link to a file of the server: %v", err)
				}
				if _, err := os.ReadFile(secret); err != nil {
					t.Errorf("the server itself: %v", err)
				}
			}
		})
	}
	all.Wait()
	if err := u.Do(func() error { return os.WriteFile(filepath.Join(theirs, "new"), nil, 0o600) }); err != nil {
		t.Fatal(err)
	}
	st, err := os.Stat(filepath.Join(theirs, "new"))
	if err != nil {
		t.Fatal(err)
	}
	if owner, _ := st.Sys().(*syscall.Stat_t); int(owner.Uid) != u.uid || int(owner.Gid) != u.gid {
		t.Errorf("a new file belongs to %d:%d", owner.Uid, owner.Gid)
	}
	if n, err := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0); n == 1 || err != nil {
		t.Errorf("the memory of the server is open to the user: %d, %v", n, err)
	}
}

// TestCommandRunsAsUser: a process has only its own user, groups and environment, and is not signaled on behalf of another user.
func TestCommandRunsAsUser(t *testing.T) {
	u := unknownUser(t)
	cmd := exec.Command("/bin/sh", "-c", "id -u; id -G; echo $HOME $TMPDIR; grep CapEff /proc/self/status; sleep 60")
	cmd.Env, cmd.Dir = u.Environ([]string{"HOME=/root", "TMPDIR=/x", "PATH=/usr/bin:/bin"}), "/"
	u.Prepare(cmd)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for b := make([]byte, 1000); strings.Count(text, "\n") < 4; {
		n, err := out.Read(b)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b[:n])
	}
	if want := "64873\n64874\n/\nCapEff:\t0000000000000000\n"; text != want {
		t.Errorf("%q, want %q", text, want)
	}
	if err := (&User{Name: "other", uid: 64875, gid: 64874}).Signal(cmd.Process.Pid, syscall.SIGTERM); err == nil {
		t.Error("another user ended it")
	}
	if err := u.Signal(cmd.Process.Pid, syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	_ = cmd.Wait() // it was ended
}

// TestFindRefusesUnisolatedUsers refuses users that provide no isolation.
func TestFindRefusesUnisolatedUsers(t *testing.T) {
	unknownUser(t)
	for name, want := range map[string]string{"root": "root cannot be used", "volant-nobody": "has no user", "daemon": "must be a directory that only this user owns"} {
		if _, err := Find(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}

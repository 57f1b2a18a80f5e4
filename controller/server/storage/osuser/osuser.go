// Package osuser lets the server act as other operating system users, which isolates a project's
// files and processes from those of the server and of other projects.
//
// A nil *User is the server's own.
//
// [User.Do] accesses files with the user's permissions, so a symbolic link in a project gives no
// access to the server's files. [Files] passes secrets to a process in memory. Package projects
// knows the user of each project, and executor starts runs as that user.
package osuser

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/panics"
)

// User is a user of this machine.
type User struct {
	Name     string
	Home     string
	uid, gid int
	groups   []uint32 // all of them
}

// Find looks up a user that the server can act as, and that has fewer privileges than the server.
func Find(name string) (*User, error) {
	if err := checkPrivileges(); err != nil {
		return nil, err
	}
	found, err := user.Lookup(name)
	if err != nil {
		return nil, errors.New("this machine has no user " + name)
	}
	u := &User{Name: found.Username, Home: found.HomeDir}
	ids, err := found.GroupIds()
	if err != nil {
		return nil, fmt.Errorf("finding the groups of %s: %w", name, err)
	}
	for _, text := range ids {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("finding the groups of %s: %w", name, err)
		}
		u.groups = append(u.groups, uint32(id))
	}
	uid, err := strconv.ParseUint(found.Uid, 10, 31)
	gid, gerr := strconv.ParseUint(found.Gid, 10, 31)
	if err = errors.Join(err, gerr); err != nil {
		return nil, fmt.Errorf("finding the user %s: %w", name, err)
	}
	u.uid, u.gid = int(uid), int(gid)
	switch {
	case u.uid == 0:
		return nil, errors.New("root cannot be used, because it provides no isolation")
	case u.uid == os.Geteuid():
		return nil, fmt.Errorf("%s is the server's own user", name)
	case slices.Contains(u.groups, uint32(os.Getegid())) || slices.Contains(u.groups, 0):
		return nil, fmt.Errorf("%s is in one of the server user's groups", name)
	}
	return u, u.Do(func() error { return u.checkHome() })
}

// checkHome refuses a home directory that other users can write to.
func (u *User) checkHome() error {
	st, err := os.Stat(u.Home)
	if err != nil {
		return fmt.Errorf("%s needs a home directory: %w", u.Name, err)
	}
	if owner, ok := st.Sys().(*syscall.Stat_t); !ok || int(owner.Uid) != u.uid || !st.IsDir() || st.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("%s, the home of %s, must be a directory that only this user owns and can write to", u.Home, u.Name)
	}
	return nil
}

// ID returns the user ID.
func (u *User) ID() int { return u.uid }

// StateDir returns the directory in which this user's `volant` keeps keys, journals and known agents.
func (u *User) StateDir() string { return filepath.Join(u.Home, ".local", "state", "volant") }

// Environ derives the environment of a user's process from that of the server.
func (u *User) Environ(env []string) []string {
	if u == nil {
		return env
	}
	out := slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return name == "TMPDIR" || strings.HasPrefix(name, "XDG_") || slices.Contains([]string{"HOME", "USER", "LOGNAME"}, name)
	})
	return append(out, "HOME="+u.Home, "USER="+u.Name, "LOGNAME="+u.Name)
}

// Prepare sets up a command to run as the user, with only the user's groups.
func (u *User) Prepare(cmd *exec.Cmd) {
	if u == nil {
		return
	}
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(u.uid), Gid: uint32(u.gid), Groups: u.groups}
	if cmd.Cancel != nil { // of a command with a context
		cmd.Cancel = func() error { return u.Signal(cmd.Process.Pid, syscall.SIGKILL) }
		cmd.WaitDelay = time.Second
	}
}

// Signal sends a signal to a process if it belongs to the user.
func (u *User) Signal(pid int, s syscall.Signal) error {
	if u == nil {
		return syscall.Kill(pid, s)
	}
	cmd := exec.Command("/bin/sh", "-c", `kill -"$0" "$1"`, strconv.Itoa(int(s)), strconv.Itoa(pid)) //nolint:noctx // it ends at once
	cmd.Dir = "/"
	u.Prepare(cmd)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("process %d does not belong to %s or has exited: %w", pid, u.Name, err)
	}
	return nil
}

// Do accesses files as the user: it has the user's permissions, and the user owns what it creates. A symbolic
// link in the user's directory therefore gives no access to the server's files. do must start neither
// goroutines nor processes.
func (u *User) Do(do func() error) error {
	if u == nil {
		return do()
	}
	done := make(chan error, 1)
	var panicked error
	go func() { // ends with do
		done <- u.onThread(func() (err error) {
			panicked = panics.Catch(func() error {
				err = do()
				return nil
			})
			return err
		})
	}()
	err := <-done
	if panicked != nil {
		panic(panicked) // in the caller's goroutine, which can recover
	}
	return err
}

// errUnchanged means that the kernel did not apply the change.
var errUnchanged = errors.New("the server cannot switch to another user")

// Exists reports whether a path exists for a user.
func (u *User) Exists(path string) bool {
	return !errors.Is(u.Do(func() error { _, err := os.Stat(path); return err }), fs.ErrNotExist)
}

// ErrUnable means that this process cannot act as another user.
var ErrUnable = errors.New("switching users requires root, or the capabilities CAP_SETUID and CAP_SETGID")

// checkPrivileges returns an error if this process cannot act as other users.
func checkPrivileges() error {
	have, err := capabilities()
	if err != nil || have[0].Effective&changing != changing {
		return ErrUnable
	}
	return nil
}

const changing = 1<<unix.CAP_SETUID | 1<<unix.CAP_SETGID

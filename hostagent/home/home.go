// Package home manages the agent's directory on a managed host: the agent's key, the controllers it serves,
// the login environment, and the systemd unit that keeps the agent running. Enrollment creates the directory,
// and uninstall removes it.
package home

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"volant/hostagent/become"
	"volant/internal/atomicfile"
)

// Home is the agent's directory on a host:
//
//	key            the agent's Ed25519 key, bound to machine-id
//	keys           controller keys it serves, with their leases
//	revoked.json   controller keys that no voucher lets in
//	fences.json    leases of servers that have expired
//	host           the host that it belongs to, if it is in a home directory
//	fingerprint    identifies that host after a rename, if others may share the directory
//	port           UDP port, chosen once
//	login.json     the environment of a login, from the last SSH contact
//	agent.json     who serves now: pid, start time, port, version
//	lock           held by the serving process; enrol.lock by who starts one
//	log            of the serving process, bounded
//	busy           locked while a sub-task runs
//	serve.json     how the last enrolment wanted it to listen, and its limits
//	revert-upgrade there while a new program is on trial; see revert.sh
//	uninstalling   there while the agent is removed: what runs is ended
//	became.json    whom its workers became, so that their caches go with it
//	calls.json     servers that the agent calls, since nobody can reach the host
//	called.json    what they answered
//	proof.json     and the other files of JoinFile: between `volant-agent join` and the agent
//	link           local socket for controllers that come through SSH
//	journal/       one file per session, and the journal's id
//	cache/         union files and their layouts
//	staging/       one area per process
//	undo/          the undo store
//	volant-running-UID/  the processes of the tasks of jobs; see package overlap
type Home string

// Path is the path of a file in the home.
func (h Home) Path(name string) string { return filepath.Join(string(h), name) }

// DefaultHome is the home of a user's agent unless hosts share the home directory. See Locate.
func DefaultHome(uid int, home string) Home {
	if uid == 0 {
		return "/var/lib/volant-agent"
	}
	return Home(filepath.Join(home, ".local/share/volant-agent"))
}

// Open creates the directory, private to its user. It refuses one that belongs to another
// user or that others may write to.
func (h Home) Open() error {
	if !filepath.IsAbs(string(h)) {
		return fmt.Errorf("agent home %q is not absolute", string(h))
	}
	if err := os.MkdirAll(string(h), 0o700); err != nil {
		return fmt.Errorf("creating the agent's home: %w", err)
	}
	st, err := os.Lstat(string(h))
	if err != nil {
		return fmt.Errorf("opening the agent's home: %w", err)
	}
	switch uid, ok := owner(st); {
	case !st.IsDir():
		return fmt.Errorf("agent home %s is not a directory", h)
	case ok && uid != os.Getuid():
		return fmt.Errorf("agent home %s belongs to another user", h)
	case st.Mode().Perm()&0o022 != 0:
		return fmt.Errorf("agent home %s is writable by other users", h)
	}
	return nil
}

func (h Home) writable() bool {
	f, err := os.CreateTemp(string(h), "probe-")
	if err != nil {
		return false
	}
	_, err = f.WriteString("x")
	cerr := f.Close()
	return errors.Join(err, cerr, os.Remove(f.Name())) == nil
}

// writeFile replaces a file in one step, with mode 0600.
func writeFile(path string, content []byte) error {
	if err := atomicfile.Replace(path, content, 0o600); err != nil {
		return fmt.Errorf("writing %s: %w", filepath.Base(path), err)
	}
	return nil
}

// Remove deletes the home and the copy of the program that workers of other users ran. The
// agent must have ended.
func (h Home) Remove() error {
	if filepath.Clean(string(h)) == string(filepath.Separator) {
		return errors.New("refusing to remove the root directory")
	}
	entries, _ := os.ReadDir(string(h))
	for _, e := range entries { // only a run's directory records where its copy is
		if run := Home(h.Path(e.Name())); run.Transient() {
			_ = become.RemoveCopy(become.Config{Dir: string(run)})
		}
	}
	return errors.Join(become.RemoveCopy(become.Config{Dir: string(h)}), os.RemoveAll(string(h)))
}

// removeOpen is Remove by a process that holds lock, which may be nil, and may run from the home.
// NFS keeps deleted files that are open, and with them their directory. A shell removes that
// once this process has ended.
func (h Home) removeOpen(lock *os.File) error {
	err := h.Remove()
	if !errors.Is(err, syscall.ENOTEMPTY) && !errors.Is(err, syscall.EBUSY) {
		return err
	}
	_ = lock.Close()
	const script = `for _ in 1 2 3 4 5; do sleep 1; rmdir "$1/bin"; rmdir "$1" && break; done`
	cmd := exec.Command("/bin/sh", "-c", script, "sh", string(h)) //nolint:noctx // it outlives us
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	if kept, _ := filepath.Glob(h.Path("bin/.nfs*")); len(kept) == 0 || cmd.Start() != nil {
		return h.Remove()
	}
	return cmd.Process.Release()
}

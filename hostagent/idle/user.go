package idle

import (
	"context"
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

	"volant/hostagent/proc"
	"volant/internal/filelock"
)

// agentHome is where the agent of a login user lives, below that user's home.
const agentHome = "/.local/share/volant-agent"

// BusyFile is locked by an agent while a sub-task runs.
const BusyFile = "busy"

// freeUsers ends the idle processes of the users that a command is about.
func freeUsers(ctx context.Context, n need, list []process) {
	all := n.unnamed || n.removes && !n.namesNonRootUser()
	var ending []process
	freed := map[int]string{} // users by number
	for _, p := range list {
		name := strconv.Itoa(p.uid)
		if u, err := user.LookupId(name); err == nil {
			name = u.Username
		}
		named := n.words[name] || n.words[strconv.Itoa(p.uid)]
		switch {
		case p.uid == 0 || !named && !all:
		case p.kind != agent:
			ending = append(ending, p)
			freed[p.uid] = name
		case named && os.Getuid() == 0 && !busy(p):
			uninstall(ctx, p, !n.discardsUndo())
			freed[p.uid] = name
		}
	}
	wait(ctx, end(ending))
	if os.Getuid() != 0 {
		return
	}
	for uid, name := range freed {
		endManager(ctx, uid, name)
		if n.removes {
			_ = os.RemoveAll(CacheOf(uid))
		}
		if n.discardsUndo() && !all && !n.keepsUndo { // a user whom the command does not name may well stay
			_ = os.RemoveAll(UndoOf(uid))
		}
	}
}

// namesNonRootUser reports whether a word is the name of a user other than root.
func (n need) namesNonRootUser() bool {
	for w := range n.words {
		if u, err := user.Lookup(w); err == nil && u.Uid != "0" {
			return true
		}
	}
	return false
}

// home is the directory that an agent serves.
func (p process) home() string {
	if i := slices.Index(p.argv, "--home"); i >= 0 && i+1 < len(p.argv) {
		return p.argv[i+1]
	}
	return ""
}

// ReleasedFile is touched when an idle agent was uninstalled for a command: a
// controller that used it may install it again in the same run.
const ReleasedFile = "/run/volant-agent-released"

// busy reports whether an agent runs a sub-task or has a background job.
func busy(p process) bool {
	for pid, argv := range proc.Commands("/proc") {
		if len(argv) > 1 && argv[1] == "job" && strings.HasPrefix(argv[0], p.home()+"/bin/") && proc.Shares(pid, p.home()) {
			return true
		}
	}
	return RunsSubtask(p.home())
}

// RunsSubtask reports whether an agent of the home has locked BusyFile.
func RunsSubtask(home string) bool {
	f, err := os.OpenFile(filepath.Join(home, BusyFile), os.O_RDWR|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return filelock.TryLock(f) != nil
}

// uninstall has an agent's own program end and remove it, as the agent's user. keepHome leaves
// a home that has undo data.
func uninstall(ctx context.Context, p process, keepHome bool) {
	home := p.home()
	if home == "" {
		return
	}
	_ = os.Remove(ReleasedFile)
	_ = os.WriteFile(ReleasedFile, nil, 0o644) //nolint:gosec // for every login to see
	if keepHome && p.as(ctx, p.argv[0], "uninstall", "--home", home, KeepUndoFlag, "--keep-home") == nil {
		return
	}
	_ = p.as(ctx, p.argv[0], "uninstall", "--home", home, KeepUndoFlag) // the command reports a process that stays
}

// KeepUndoFlag makes an uninstall keep the undo stores of become users. The run that causes the uninstall may
// be using one.
const KeepUndoFlag = "--keep-undo"

// as runs a program as the user of p, with nothing of this process's environment.
func (p process) as(ctx context.Context, name string, args ...string) error {
	runtime := "/run/user/" + strconv.Itoa(p.uid)
	dir, _, _ := strings.Cut(p.home(), agentHome)
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = "/"
	cmd.Env = []string{
		"PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=" + dir,
		"XDG_RUNTIME_DIR=" + runtime, "DBUS_SESSION_BUS_ADDRESS=unix:path=" + runtime + "/bus",
	}
	groups := make([]uint32, len(p.groups))
	for i, g := range p.groups {
		groups[i] = uint32(g)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Uid: uint32(p.uid), Gid: uint32(p.gid), Groups: groups}}
	cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGKILL) }
	cmd.WaitDelay = time.Second
	return cmd.Run()
}

// endManager stops the systemd instance of a user who has no other process and no lingering. systemd would do
// so itself, ten seconds after the last session.
func endManager(ctx context.Context, uid int, name string) {
	unit := "user@" + strconv.Itoa(uid) + ".service"
	if _, err := os.Stat("/run/systemd/users/" + strconv.Itoa(uid)); err != nil {
		return
	}
	if _, err := os.Stat(filepath.Join("/var/lib/systemd/linger", name)); err == nil {
		return
	}
	for end := time.Now().Add(sessionEnd); runsOutside(uid, unit); time.Sleep(20 * time.Millisecond) {
		if ctx.Err() != nil || time.Now().After(end) {
			return
		}
	}
	_ = exec.CommandContext(ctx, "systemctl", "stop", unit).Run()
}

// runsOutside reports whether the user has a process that is not in the unit.
func runsOutside(uid int, unit string) bool {
	for pid := range proc.PIDs("/proc") {
		dir := "/proc/" + strconv.Itoa(pid)
		status, err := os.ReadFile(dir + "/status")
		if err != nil || !strings.Contains(string(status), "\nUid:\t"+strconv.Itoa(uid)+"\t") {
			continue
		}
		if group, err := os.ReadFile(dir + "/cgroup"); err == nil && !strings.Contains(string(group), "/"+unit) {
			return true
		}
	}
	return false
}

// UndoOf is the undo store of a become user other than root.
func UndoOf(uid int) string { return "/var/tmp/volant-undo-" + strconv.Itoa(uid) }

// CacheOf is the directory in which workers of a user without an agent cache the Python
// files of modules. It is outside the user's home, which may be listed or archived.
func CacheOf(uid int) string { return "/var/tmp/volant-worker-cache-" + strconv.Itoa(uid) }

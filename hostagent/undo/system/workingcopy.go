package system

import (
	"context"
	"maps"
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
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
)

const gitTimeout = 10 * time.Minute

// workingCopy runs git for an undo. A repository's configuration can start programs, so git runs as
// the user who controls it.
type workingCopy struct {
	dir   string
	umask int
	owner *syscall.Credential // nil: this process's user
	home  string
	gone  func(path string) bool // see resource.Restoration
}

func openWorkingCopy(r resource.Restoration) (*workingCopy, error) {
	if !installed("git") {
		return nil, notReversed("git is not installed")
	}
	w := &workingCopy{dir: r.Name, home: os.Getenv("HOME"), gone: r.Gone}
	if w.gone == nil {
		w.gone = func(string) bool { return false }
	}

	// The update wrote the index, so its mode shows the umask of the task.
	index, err := os.Lstat(w.dir + "/.git/index")
	if err != nil {
		return nil, notReversed("%v", err)
	}
	allowed := index.Mode().Perm() | (index.Mode().Perm()&0o444)>>2
	w.umask = int(0o077 &^ allowed)

	return w, w.chooseUser()
}

func (w *workingCopy) chooseUser() error {
	self := int64(os.Geteuid())
	var top unix.Stat_t
	if err := unix.Lstat(w.dir, &top); err != nil {
		return notReversed("%v", err)
	}

	for _, name := range []string{"", ".git", ".git/config"} {
		path := filepath.Join(w.dir, name)
		var st unix.Stat_t
		if err := unix.Lstat(path, &st); err != nil {
			return notReversed("%s: %v", path, err)
		}

		ofRoot := st.Uid == 0 && name == ".git/config"
		if st.Uid != top.Uid && !ofRoot {
			return notReversed("the working copy and its %s have different owners", name)
		}
		shared := st.Mode&0o002 != 0 || (st.Mode&0o020 != 0 && st.Gid != 0)
		if top.Uid == 0 && shared {
			return notReversed("other users can write to %s, so git is not run there as root", path)
		}
	}
	if int64(top.Uid) == self {
		return nil
	}
	if self != 0 {
		return notReversed("the working copy belongs to another user")
	}

	account, err := user.LookupId(strconv.FormatUint(uint64(top.Uid), 10))
	if err != nil {
		return notReversed("the owner of the working copy is not a local user")
	}
	gid, err := strconv.ParseUint(account.Gid, 10, 32)
	if err != nil {
		return notReversed("the owner of the working copy has no valid group")
	}
	w.owner = &syscall.Credential{Uid: top.Uid, Gid: uint32(gid)}
	w.home = account.HomeDir
	return nil
}

func (w *workingCopy) git(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()

	prepare := func(cmd *exec.Cmd) {
		argv := []string{cmd.Path, "-c", "core.hooksPath=/dev/null", "-c", "core.fsmonitor=", "-c", "submodule.recurse=false"}
		cmd.Args = proc.WithUmask(w.umask, append(argv, args...))
		cmd.Path = "/bin/sh"
		cmd.Dir = w.dir
		cmd.SysProcAttr.Credential = w.owner
		cmd.Env = []string{
			"LC_ALL=C", "PATH=" + toolPath, "HOME=" + w.home,
			"GIT_OPTIONAL_LOCKS=0", "GIT_TERMINAL_PROMPT=0", "GIT_CEILING_DIRECTORIES=" + filepath.Dir(w.dir),
		}
	}
	return runPrepared(ctx, prepare, nil, "git", args[0])
}

// checkClean returns a conflict if somebody has worked in the working copy.
func (w *workingCopy) checkClean(ctx context.Context) error {
	for _, name := range []string{"index.lock", "MERGE_HEAD", "rebase-merge", "rebase-apply"} {
		if _, err := os.Lstat(filepath.Join(w.dir, ".git", name)); err == nil {
			return conflict("another git command has not finished: .git/%s exists", name)
		}
	}

	status, err := w.git(ctx, "status", "--porcelain", "-z", "--untracked-files=no", "--ignore-submodules=all")
	if err != nil {
		return notReversed("%v", err)
	}
	const codes = len("XY ")
	for line := range strings.SplitSeq(status, "\x00") {
		if len(line) > codes && !w.gone(filepath.Join(w.dir, line[codes:])) {
			return conflict("%s has local modifications", line[codes:])
		}
	}
	return nil
}

// checkSwitch returns why checking out a commit would lose a file or be incomplete.
func (w *workingCopy) checkSwitch(ctx context.Context, commit string) error {
	diff, err := w.git(ctx, "diff-tree", "-r", "-z", "--no-renames", "--ignore-submodules=none", "HEAD", commit, "--")
	if err != nil {
		return notReversed("the old commit cannot be read: %v", err)
	}

	// A record is ":MODE MODE OBJECT OBJECT STATUS", and then the path.
	tracked := map[string]bool{} // by each path that changes
	for fields := strings.Split(diff, "\x00"); len(fields) >= 2; fields = fields[2:] {
		if slices.Contains(strings.Fields(strings.TrimPrefix(fields[0], ":")), "160000") {
			return notReversed("the update changed the submodule %s", fields[1])
		}
		tracked[filepath.Join(w.dir, fields[1])] = !strings.HasSuffix(fields[0], "A")
	}

	for _, path := range slices.Sorted(maps.Keys(tracked)) {
		if other := w.inTheWay(path, tracked); other != "" {
			return conflict("the untracked file %s would be overwritten", other)
		}
		if dir := filepath.Dir(path); !w.canWrite(dir) {
			return notReversed("the owner of the working copy cannot write to %s", dir)
		}
	}
	return nil
}

// inTheWay returns an untracked or ignored file that creating path would remove, or "".
func (w *workingCopy) inTheWay(path string, tracked map[string]bool) string {
	const limit = 100000
	if tracked[path] {
		return ""
	}

	var candidates []string
	for dir := filepath.Dir(path); len(dir) > len(w.dir); dir = filepath.Dir(dir) {
		if tracked[dir] { // a file or link that the checkout replaces
			return ""
		}
		candidates = append(candidates, dir)
	}
	below, complete := files.Walk(path, limit)
	for _, name := range append(candidates, below...) {
		info, err := os.Lstat(name)
		if err == nil && !info.IsDir() && !tracked[name] && !w.gone(name) {
			return name
		}
	}
	if !complete {
		return path
	}
	return ""
}

// canWrite reports whether git can change the entries of a directory, or else create it.
func (w *workingCopy) canWrite(dir string) bool {
	var st unix.Stat_t
	if unix.Lstat(dir, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return len(dir) > len(w.dir) && w.canWrite(filepath.Dir(dir))
	}
	if w.owner == nil {
		return unix.Access(dir, unix.W_OK) == nil
	}
	return st.Uid == w.owner.Uid && st.Mode&0o200 != 0
}

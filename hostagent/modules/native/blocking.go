package native

import (
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/fileio"
	"volant/internal/mounts"
	"volant/internal/py/value"
)

// A native module that blocks in a system call cannot be stopped, only abandoned. So tasks that
// may block are handed back to Python, whose process can be killed, and are never read ahead.

// CannotHandBack reports whether handing the task back would fail it.
func (e *Env) CannotHandBack() bool { return e.Acted || e.NoPython && !e.ReadOnly }

// OnlyLocal hands the task back if a path is on a remote file system.
func (e *Env) OnlyLocal(path string) error {
	if !e.CannotHandBack() && mounts.Current().Holds(e.AbsPath(path)) {
		return HandBack("a path is on a network or FUSE file system")
	}
	return nil
}

// OnlyPlain hands the task back if reading the file may block. It does not open the file, which
// would release a writer that waits at a pipe.
func (e *Env) OnlyPlain(path string) error {
	if err := e.OnlyLocal(path); err != nil || e.CannotHandBack() {
		return err
	}
	var st syscall.Stat_t
	if syscall.Stat(e.AbsPath(path), &st) == nil && fileio.Blocks(path, &st) {
		return HandBack("a path is a pipe or a device")
	}
	return nil
}

// onlyLocalArgs is OnlyLocal for every argument that is a path or looks like one.
func (c *Call) onlyLocalArgs(spec *argspec.Spec) error {
	remote := mounts.Current()
	if len(remote) == 0 || c.CannotHandBack() {
		return nil
	}
	reaches := remote.Holds
	if state, _ := c.Params.Str("state"); state == "absent" || c.Params.Bool("recurse") || c.Params.Has("paths") {
		reaches = remote.Within
	}
	for _, o := range spec.Options {
		items := []any{c.Params.Lookup(o.Name)}
		if list, ok := items[0].(*value.List); ok {
			items = list.Items
		}
		for _, item := range items {
			text, _ := value.Text(item)
			isPath := text != "" && (o.Type == "path" || o.Elements == "path" || text[0] == '/' && !strings.Contains(text, "\n"))
			if isPath && reaches(c.AbsPath(text)) {
				return HandBack("%s is on a network or FUSE file system", o.Name)
			}
		}
	}
	return nil
}

// RemoveAll is os.RemoveAll that stops when the sub-task is abandoned.
func (e *Env) RemoveAll(dir string) error {
	if err := e.Act(resource.Tree(dir)); err != nil {
		return err
	}
	e.empty(unix.AT_FDCWD, strings.TrimRight(dir, "/"))
	if err := e.Act(resource.Scratch()); err != nil {
		return err
	}
	return os.RemoveAll(dir) // reports what could not be removed
}

// empty removes what it can of a directory's contents. It follows no symbolic link.
func (e *Env) empty(parent int, name string) {
	fd, err := unix.Openat(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	dir := os.NewFile(uintptr(fd), name)
	defer dir.Close() //nolint:errcheck // only read
	names, _ := dir.Readdirnames(-1)
	for _, entry := range names {
		if err := e.Act(resource.Scratch()); err != nil {
			return
		}
		if unix.Unlinkat(fd, entry, 0) == unix.EISDIR {
			e.empty(fd, entry)
			if e.Act(resource.Scratch()) == nil {
				_ = unix.Unlinkat(fd, entry, unix.AT_REMOVEDIR)
			}
		}
	}
}

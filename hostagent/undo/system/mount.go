package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"volant/hostagent/undo/resource"
	"volant/internal/mounts"
	"volant/wire"
)

// mountKind is what is mounted on a directory. It also creates and removes that directory, whose
// own state a mount hides.
type mountKind struct{ byCounterAction }

type mountState struct {
	Depth                    int // file systems on the directory; the other fields describe the topmost
	Source, Type, Root       string
	Options, FileSystemFlags string // of the mount, and of its file system
}

type mountExtra struct {
	Bind    string // another path of the same directory
	Missing int    // how many of the last elements of the path do not exist
}

// resolved follows links in the existing part of a path, unless a remote file system could block that.
func resolved(name string) (path string, absent int) {
	name = filepath.Clean(name)
	if mounts.Current().Holds(name) {
		return name, 0
	}
	path, err := filepath.EvalSymlinks(name)
	switch {
	case err == nil:
		return path, 0
	case !errors.Is(err, os.ErrNotExist):
		return name, 0
	}
	path, absent = resolved(filepath.Dir(name))
	return filepath.Join(path, filepath.Base(name)), absent + 1
}

func (mountKind) Read(_ context.Context, name string, _ io.Writer) (resource.State, error) {
	table, err := mounts.Read()
	if err != nil {
		return resource.State{}, err
	}
	var m mountState
	var extra mountExtra
	name, extra.Missing = resolved(name)
	type place struct{ root, point string }
	earlier := map[[2]int][]place{} // by device
	for _, e := range table {
		at, device := place{e.Root, e.Mountpoint}, [2]int{e.Major, e.Minor}
		if at.point != name {
			earlier[device] = append(earlier[device], at)
			continue
		}
		m, extra.Bind = mountState{m.Depth + 1, e.Source, e.FSType, at.root, e.Options, e.VFSOptions}, ""
		for _, other := range earlier[device] {
			if rest, err := filepath.Rel(other.root, at.root); err == nil && filepath.IsLocal(rest) && extra.Bind == "" {
				extra.Bind = filepath.Join(other.point, rest)
			}
		}
	}
	summary := wire.SummaryNotMounted
	if m.Depth > 0 {
		summary = fmt.Sprintf("%s (%s)", m.Type, m.Options) // a source may hold a password
	}
	return resource.State{Data: encode(m), Extra: encode(extra), Summary: summary}, nil
}

// Remounts reports whether two states of a mount point have the same file system.
func Remounts(a, b resource.State) bool {
	x, _ := decode[mountState](a.Data)
	y, _ := decode[mountState](b.Data)
	return x.Depth == y.Depth
}

// Mounted reports whether the state of a mount point has a file system.
func Mounted(s resource.State) bool { return !Remounts(s, resource.State{}) }

// kernelTypes are the file systems whose files the kernel makes up.
var kernelTypes = []string{"binfmt_misc", "bpf", "cgroup", "cgroup2", "configfs", "debugfs", "devpts", "devtmpfs", "proc", "securityfs", "sysfs", "tracefs"}

// HidesFiles reports whether a mount point that goes from one state to another loses sight of files
// that may have been written there.
func HidesFiles(from, to resource.State) bool {
	x, _ := decode[mountState](from.Data)
	y, _ := decode[mountState](to.Data)
	same := x.Depth == y.Depth && x.Source == y.Source && x.Root == y.Root
	readOnly := slices.Contains(strings.Split(x.Options, ","), "ro")
	return !same && !readOnly && !slices.Contains(kernelTypes, x.Type)
}

func (m mountState) inMemory() bool { return m.Type == "tmpfs" || m.Type == "ramfs" }

func (k mountKind) Restore(ctx context.Context, r resource.Restoration) error {
	from, err1 := decode[mountState](r.From.Data)
	to, err2 := decode[mountState](r.To.Data)
	now, err3 := decode[mountExtra](r.From.Extra)
	extra, err4 := decode[mountExtra](r.To.Extra)
	err := errors.Join(err1, err2, err3, err4)
	same := from.Source == to.Source && from.Type == to.Type && from.Root == to.Root
	switch {
	case err != nil:
		return err
	case from.Depth == to.Depth && !same, from.Depth > to.Depth+1, from.Depth < to.Depth-1:
		return notReversed("another file system has replaced it")
	case r.Check:
	case from.Depth > to.Depth:
		err = unmount(ctx, r.Name, from.inMemory() && now.Bind == "", extra.Missing)
	case from.Depth < to.Depth:
		err = mount(ctx, r.Name, to, extra.Bind)
	default:
		err = remount(ctx, r.Name, from, to)
	}
	if err != nil {
		return err
	}
	if from.Depth < to.Depth && to.inMemory() && extra.Bind == "" {
		return fmt.Errorf("%w: its files were lost when it was unmounted; only the mount is restored", resource.ErrIncomplete)
	}
	if r.Check {
		return nil
	}
	state, err := k.Read(ctx, r.Name, nil)
	if err == nil && !state.Equal(r.To) {
		return fmt.Errorf("%w: the kernel did not restore all of its options", resource.ErrIncomplete)
	}
	return err
}

// CreatedForMount returns the directories that did not exist before a file system was mounted on point. Unmounting removes them.
func CreatedForMount(point string, before resource.State) (dirs []string) {
	extra, err := decode[mountExtra](before.Extra)
	if err != nil {
		return nil
	}
	for dir := filepath.Clean(point); len(dirs) < extra.Missing && dir != "/"; dir = filepath.Dir(dir) {
		dirs = append(dirs, dir)
	}
	return dirs
}

func unmount(ctx context.Context, dir string, inMemory bool, created int) error {
	if inMemory {
		if entries, _ := os.ReadDir(dir); len(entries) > 0 {
			return conflict("unmounting it would delete its files")
		}
	}
	if err := act(ctx, "umount", "--", dir); err != nil {
		return err
	}
	for dir = filepath.Clean(dir); created > 0 && syscall.Rmdir(dir) == nil; created-- { // one that is in use stays
		dir = filepath.Dir(dir)
	}
	return nil
}

func mount(ctx context.Context, dir string, m mountState, bind string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil && !errors.Is(err, syscall.ENOTDIR) { //nolint:gosec // as the module does
		return err
	}
	if bind == "" {
		return act(ctx, "mount", "-t", m.Type, "-o", m.FileSystemFlags+","+m.Options, "--", m.Source, dir)
	}
	if err := act(ctx, "mount", "--bind", "--", bind, dir); err != nil {
		return err
	}
	return remount(ctx, dir, m, m)
}

// resets turn off the options that a remount keeps unless it is told otherwise.
var resets = map[string]string{
	"nosuid": "suid", "nodev": "dev", "noexec": "exec", "nodiratime": "diratime", "sync": "async", "lazytime": "nolazytime",
	"hidepid": "hidepid=0", "gid": "gid=0", "uid": "uid=0",
}

func remount(ctx context.Context, dir string, from, to mountState) error {
	options := []string{"remount", "bind"}
	if from.FileSystemFlags != to.FileSystemFlags {
		options = []string{"remount"}
	}
	for option := range strings.SplitSeq(from.Options+","+from.FileSystemFlags, ",") {
		if name, _, _ := strings.Cut(option, "="); resets[name] != "" {
			options = append(options, resets[name])
		}
	}
	if from.FileSystemFlags != to.FileSystemFlags {
		options = append(options, to.FileSystemFlags)
	}
	options = append(options, strings.Split(to.Options, ",")...)
	if !slices.Contains(options, "relatime") && !slices.Contains(options, "noatime") {
		options = append(options, "strictatime")
	}
	// With both a source and a directory, mount does not add the options of fstab.
	return act(ctx, "mount", "-t", to.Type, "-o", strings.Join(options, ","), "--", to.Source, dir)
}

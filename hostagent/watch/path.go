package watch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	errPseudo = unwatched("it is on a pseudo file system")
	errRemote = unwatched("it is on a network or FUSE file system")
)

const maxLinks = 40 // as the kernel

// pseudo reports whether the files of a directory change without events.
func pseudo(dir string) bool {
	const configfs = 0x62656570
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return false
	}
	switch uint32(st.Type) { //nolint:gosec // the numbers have 32 bits
	case unix.PROC_SUPER_MAGIC, unix.SYSFS_MAGIC, unix.CGROUP_SUPER_MAGIC, unix.CGROUP2_SUPER_MAGIC, unix.DEBUGFS_MAGIC, unix.TRACEFS_MAGIC,
		unix.SECURITYFS_MAGIC, unix.SELINUX_MAGIC, unix.DEVPTS_SUPER_MAGIC, unix.BPF_FS_MAGIC, configfs:
		return true
	}
	return false
}

// markIn marks a name in a directory whose path has no links.
func (p *pass) markIn(r *reading, dir, name string, events uint32) (m *mark, err error) {
	s := p.dirs[dir]
	if s == nil || s.events&events != events {
		if pseudo(dir) {
			return nil, errPseudo
		}
		if s, err = p.notifier.add(dir, events|unix.IN_ONLYDIR); err != nil {
			return nil, err
		}
		p.dirs[dir] = s
	}
	m = p.notifier.mark(s, name)
	r.marks = append(r.marks, m)
	return m, nil
}

// node is a file of any type. The zero value is an absent one.
type node struct {
	path string // without links, except for its last part
	mark *mark
	info fs.FileInfo
}

func (n node) is(kind fs.FileMode) bool { return n.info != nil && n.info.Mode().Type() == kind }

// child marks a name in a directory and looks it up.
func (p *pass) child(r *reading, dir, name string) (node, error) {
	path := filepath.Join(dir, name)
	m, errMark := p.markIn(r, dir, name, entryEvents)
	switch {
	case errMark != nil && !errors.Is(errMark, fs.ErrPermission):
		return node{}, errMark
	case slices.Contains(p.remote, path):
		return node{}, errRemote
	}
	info, err := os.Lstat(path)
	switch {
	case absent(err):
		return node{}, errMark
	case errors.Is(err, unix.ENAMETOOLONG), errors.Is(err, unix.EINVAL):
		return node{}, unwatched("the path is invalid")
	case err != nil:
		return node{}, err
	}
	return node{path, m, info}, errMark
}

// resolve marks everything on the way to an absolute path, and returns the file there. If the path
// ends in links, they are passed to link and followed.
func (p *pass) resolve(r *reading, path string, link func(node) error) (node, error) {
	at, links := "/", 0
	for rest := path; ; {
		var name string
		name, rest, _ = strings.Cut(strings.Trim(rest, "/"), "/")
		if name == "" || name == "." || name == ".." {
			at = filepath.Join(at, name)
			if rest != "" {
				continue
			}
			name = filepath.Base(at)
			if at == "/" {
				name = itself
			}
			at = filepath.Dir(at)
		}
		if next := filepath.Join(at, name); rest != "" && p.dirs[at] != nil && p.dirs[next] != nil { // seen in this pass
			if _, err := p.markIn(r, at, name, entryEvents); err != nil {
				return node{}, err
			}
			at = next
			continue
		}
		n, err := p.child(r, at, name)
		switch {
		case rest != "" && n.is(fs.ModeDir): // even if its parent cannot be watched, it reports its own move
			at = n.path
			continue
		case err != nil:
			return node{}, err
		case !n.is(fs.ModeSymlink) && rest == "":
			return n, nil
		case !n.is(fs.ModeSymlink), links == maxLinks:
			return node{}, nil
		}
		if rest == "" && link != nil {
			if err := link(n); err != nil {
				return node{}, err
			}
		}
		target, err := os.Readlink(n.path)
		if err != nil {
			return node{}, errBusy
		}
		links++
		if filepath.IsAbs(target) {
			at = "/"
		}
		rest = target + "/" + rest
	}
}

// markWrites marks the content of a regular file. A watch on the file itself sees writes through hard links
// and bind mounts, and none to other files. When few watches are left, its directory is watched instead.
func (p *pass) markWrites(r *reading, n node) error {
	st, _ := n.info.Sys().(*syscall.Stat_t)
	if notifier := p.notifier; len(notifier.sources) < notifier.limit/4 || st != nil && st.Nlink > 1 {
		s, err := notifier.add(n.path, selfEvents|writeEvents)
		if err == nil {
			r.marks = append(r.marks, notifier.mark(s, itself))
		}
		if !errors.Is(err, errLimit) {
			return err
		}
	}
	return p.markWritesInDirectory(r, n)
}

func (p *pass) markWritesInDirectory(r *reading, n node) error {
	_, err := p.markIn(r, filepath.Dir(n.path), filepath.Base(n.path), entryEvents|writeEvents)
	return err
}

// markFiles marks the paths and contents of files that a program maintains.
func (p *pass) markFiles(r *reading, paths ...string) error {
	for _, path := range paths {
		n, err := p.resolve(r, path, nil)
		if err == nil && n.is(0) {
			if err = p.markWrites(r, n); errors.Is(err, fs.ErrPermission) {
				err = p.markWritesInDirectory(r, n)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Package mounts reports whether a path leads to a remote file system, without accessing that file
// system. Remote file systems are those served by another machine or process: network file systems,
// FUSE and automount points. A system call on an unresponsive one ends only with its process.
package mounts

import (
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

var remoteTypes = []string{
	"9p", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "fuse", "fuseblk", "gfs2", "gpfs", "lustre", "nfs", "nfs4", "ocfs2",
	"orangefs", "pvfs2", "smb3", "vboxsf",
}

// Remote lists the mount points of remote file systems.
type Remote []string

var table struct {
	sync.Mutex // guards what follows
	file       *os.File
	fd         int32
	remote     Remote
	all        []Mount
}

// Mount is a mounted file system.
type Mount struct{ Point, Type string }

// All returns every file system of this process, at the same cost as Current.
func All() []Mount {
	Current()
	table.Lock()
	defer table.Unlock()
	return table.all
}

func parseAll(text string) (all []Mount) {
	for _, e := range Parse(text) {
		all = append(all, Mount{e.Mountpoint, e.FSType})
	}
	return all
}

// Current returns the remote file systems of this process. It costs one system call unless
// something was mounted or unmounted since the last call.
func Current() Remote {
	table.Lock()
	defer table.Unlock()
	if table.file == nil {
		// Not os.Open: the runtime's poller would consume the reports of changes.
		fd, err := unix.Open(Table, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil
		}
		table.file, table.fd = os.NewFile(uintptr(fd), "mountinfo"), int32(fd) //nolint:gosec // a descriptor fits
	} else if n, err := unix.Poll([]unix.PollFd{{Fd: table.fd, Events: unix.POLLPRI}}, 0); err == nil && n == 0 {
		return table.remote
	}
	if text, err := io.ReadAll(io.NewSectionReader(table.file, 0, maxTable)); err == nil {
		table.all = parseAll(string(text))
		table.remote = remoteOf(table.all)
	}
	return table.remote
}

const maxTable = 64 << 20 // bytes of mountinfo

// remoteOf selects the remote file systems. It leaves out the root and what lies in /proc and /sys, without which no
// process works.
func remoteOf(all []Mount) (r Remote) {
	for _, m := range all {
		kind, _, _ := strings.Cut(m.Type, ".") // fuse.sshfs
		if slices.Contains(remoteTypes, kind) && m.Point != "/" && !below(m.Point, "/proc") && !below(m.Point, "/sys") {
			r = append(r, m.Point)
		}
	}
	return r
}

func below(name, dir string) bool {
	rest, ok := strings.CutPrefix(name, strings.TrimSuffix(dir, "/"))
	return ok && strings.HasPrefix(rest, "/")
}

// Holds reports whether an absolute path is on a remote file system or leads through one.
func (r Remote) Holds(name string) bool {
	if len(r) == 0 {
		return false
	}
	_, remote := r.resolve(name)
	return remote
}

// Within reports whether a walk of the directory would reach a remote file system.
func (r Remote) Within(dir string) bool {
	if len(r) == 0 {
		return false
	}
	dir, remote := r.resolve(dir)
	return remote || slices.ContainsFunc(r, func(point string) bool { return below(point, dir) })
}

const maxLinks = 40 // as the kernel

// resolve follows the symbolic links of a path and stops in front of a remote file system.
func (r Remote) resolve(rest string) (at string, remote bool) {
	at = "/"
	for links := 0; rest != ""; {
		var name string
		if name, rest, _ = strings.Cut(rest, "/"); name == "" {
			continue
		}
		next := path.Join(at, name)
		if slices.Contains(r, next) {
			return next, true
		}
		target, err := os.Readlink(next)
		if err != nil {
			at = next
			continue
		}
		if links++; links > maxLinks {
			return next, false
		}
		if path.IsAbs(target) {
			at = "/"
		}
		rest = target + "/" + rest
	}
	return at, false
}

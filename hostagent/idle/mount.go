package idle

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/mounts"
)

// system are mount points that no command frees while the host runs.
var system = []string{"/", "/proc", "/sys", "/dev", "/run", "/usr", "/var", "/tmp"}

// freeMounts ends idle processes that hold something on the file systems that a
// command is about.
func freeMounts(ctx context.Context, n need, list []process) {
	table, err := mounts.Read()
	if err != nil {
		return
	}
	points := mountPoints(n, table)
	var ending []process
	var stopped []process
	for _, p := range list {
		if !holds(p, points) {
			continue
		}
		if p.kind != agent {
			ending = append(ending, p)
		} else if p.uid != 0 && os.Getuid() == 0 && !busy(p) {
			stop(ctx, p)
			stopped = append(stopped, p)
		}
	}
	// A Python server that holds a file is stopped through the worker that started it.
	for _, p := range list {
		if p.kind == worker && slices.ContainsFunc(ending, func(s process) bool { return s.kind == server && s.parent == p.pid }) && !slices.ContainsFunc(ending, func(e process) bool { return e.pid == p.pid }) {
			ending = append(ending, p)
		}
	}
	wait(ctx, append(end(ending), stopped...))
}

// mountPoints returns the mount points that the words name, by directory, device or unit. If they name none,
// as with umount -a, it returns all but the system's.
func mountPoints(n need, table []*mounts.Entry) []string {
	var named, others []string
	for _, e := range table {
		point := e.Mountpoint
		if point == "/" {
			continue
		}
		if n.names(point, e.Source) {
			named = append(named, point)
		}
		if !slices.ContainsFunc(system, func(s string) bool { return point == s || s != "/" && strings.HasPrefix(point, s+"/") }) {
			others = append(others, point)
		}
	}
	if len(named) == 0 {
		return others
	}
	return named
}

// names reports whether a word stands for the mount.
func (n need) names(point, source string) bool {
	unit := strings.ReplaceAll(strings.Trim(point, "/"), "/", "-")
	if n.words[point] || n.words[source] || n.words[unit+".mount"] || n.words[unit+".automount"] {
		return true
	}
	device, err := filepath.EvalSymlinks(source)
	for w := range n.words {
		if !strings.HasPrefix(w, "/") {
			continue
		}
		if filepath.Clean(w) == point {
			return true
		}
		if real, werr := filepath.EvalSymlinks(w); werr == nil && (real == point || err == nil && real == device) {
			return true
		}
	}
	return false
}

// holds reports whether a process has its directory, its program or an open or
// mapped file below one of the mount points.
func holds(p process, points []string) bool {
	dir := filepath.Join("/proc", strconv.Itoa(p.pid))
	within := func(path string) bool {
		return slices.ContainsFunc(points, func(m string) bool { return path == m || strings.HasPrefix(path, m+"/") })
	}
	links, _ := filepath.Glob(dir + "/fd/*")
	for _, l := range append(links, dir+"/cwd", dir+"/exe") {
		if to, err := os.Readlink(l); err == nil && within(to) {
			return true
		}
	}
	maps, _ := os.ReadFile(dir + "/maps")
	for l := range strings.Lines(string(maps)) {
		if i := strings.IndexByte(l, '/'); i >= 0 && within(strings.TrimSpace(l[i:])) {
			return true
		}
	}
	return false
}

// stop ends a user's agent and leaves it installed: the next login starts it.
func stop(ctx context.Context, p process) {
	if slices.Contains(p.argv, "--unit") {
		_ = p.as(ctx, "systemctl", "--user", "stop", "volant-agent.service")
		return
	}
	_ = unix.Kill(p.pid, unix.SIGTERM)
}

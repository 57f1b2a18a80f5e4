package usage

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/mounts"
)

// maxLinks is the number of links that the kernel follows in one path.
const maxLinks = 40

// Walk calls visit for the entries below dir, breadth first and down to a depth. visit says whether
// to enter a directory. Walk reports false if it stopped because there are more than limit entries.
func Walk(ctx context.Context, dir string, depth, limit int, visit func(path string, e fs.DirEntry) bool) bool {
	remote := mounts.Current()
	if remote.Holds(dir) {
		return true
	}

	for dirs := []string{dir}; len(dirs) > 0 && depth > 0; depth-- {
		var next []string
		for _, dir := range dirs {
			entries, complete := list(dir, limit)
			for _, e := range entries {
				path := filepath.Join(dir, e.Name())
				if !slices.Contains(remote, path) && visit(path, e) && e.IsDir() {
					next = append(next, path)
				}
			}
			if !complete || ctx.Err() != nil {
				return false
			}
			limit -= len(entries)
		}
		dirs = next
	}
	return true
}

// open opens a file for reading, with fewer system calls than os.Open.
func open(path string, flags int) (*os.File, error) {
	fd, err := unix.Open(path, flags|unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

// list returns up to limit entries of a directory in order. One that cannot be read has none.
func list(dir string, limit int) (entries []fs.DirEntry, complete bool) {
	d, err := open(dir, unix.O_DIRECTORY)
	if err != nil {
		return nil, true
	}
	defer d.Close() //nolint:errcheck // only read

	entries, _ = d.ReadDir(limit + 1) // an empty directory ends with an error
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries[:min(len(entries), limit)], len(entries) <= limit
}

// Follow returns where an absolute path leads, and the links on the way. The file need not exist.
func Follow(path string) (target string, links []string) { return Links{}.Follow(path) }

// Links remembers the targets of paths, which are empty for those that are not links.
type Links map[string]string

// Follow is like the function Follow, but reads each link once.
func (known Links) Follow(path string) (target string, links []string) {
	remote := mounts.Current()
	target = "/"
	for rest := path; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		next := filepath.Join(target, name)
		if slices.Contains(remote, next) || len(links) == maxLinks {
			return filepath.Join(next, rest), links
		}

		text, read := known[next]
		if !read {
			text, _ = os.Readlink(next) // it fails for all other files
			known[next] = text
		}
		if text == "" {
			target = next
			continue
		}
		links = append(links, next)
		rest = text + "/" + rest
		if filepath.IsAbs(text) {
			target = "/"
		}
	}
	return target, links
}

// Stat returns the status of a local file, or nil. A final link is not followed.
func Stat(path string) *unix.Stat_t {
	remote := mounts.Current()
	if slices.Contains(remote, path) || remote.Holds(filepath.Dir(path)) {
		return nil
	}

	var st unix.Stat_t
	if unix.Lstat(path, &st) != nil {
		return nil
	}
	return &st
}

// IsDir reports whether a path is that of a local directory.
func IsDir(path string) bool {
	st := Stat(path)
	return st != nil && st.Mode&unix.S_IFMT == unix.S_IFDIR
}

// Head returns up to limit bytes of a regular local file, or none.
func Head(path string, limit int64) []byte {
	st := Stat(path)
	if st == nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	f, err := open(path, unix.O_NOFOLLOW|unix.O_NONBLOCK)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read

	content := bytes.NewBuffer(make([]byte, 0, min(st.Size, limit)+bytes.MinRead))
	_, _ = content.ReadFrom(io.LimitReader(f, limit)) // a part is better than nothing
	return content.Bytes()
}

// MountSources returns the files and directories that are mounted elsewhere, by mount point: the
// sources of bind mounts, the layers of overlays and the images of loop devices.
func MountSources() map[string][]string {
	table, _ := mounts.Read() // without /proc, no file can be restored either
	sources := map[string][]string{}
	first := map[[2]int]*mounts.Entry{} // by device
	for _, m := range table {
		add := func(paths ...string) { sources[m.Mountpoint] = append(sources[m.Mountpoint], paths...) }

		device := [2]int{m.Major, m.Minor}
		if whole := first[device]; whole == nil || len(m.Root) < len(whole.Root) {
			first[device] = m
		} else if rest, err := filepath.Rel(whole.Root, m.Root); err == nil && filepath.IsLocal(rest) {
			add(filepath.Join(whole.Mountpoint, rest))
		}

		if strings.HasPrefix(m.Source, "/dev/loop") {
			image := Head("/sys/block/"+filepath.Base(m.Source)+"/loop/backing_file", unix.PathMax)
			add(strings.TrimSpace(string(image)))
		}
		for option := range strings.SplitSeq(m.VFSOptions, ",") {
			if name, dirs, _ := strings.Cut(option, "="); name == "lowerdir" || name == "upperdir" {
				add(strings.Split(dirs, ":")...)
			}
		}
	}
	return sources
}

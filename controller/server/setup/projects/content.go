package projects

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"volant/controller/project/config"
	"volant/controller/server/model"
	"volant/internal/fileid"
)

// Limits of a directory that has a digest.
const (
	maxDigestEntries = 100_000
	maxDigestBytes   = 1 << 30
)

var errTooLarge = fmt.Errorf("the project's directory has more than %d files or %d GiB; keep such a project in git", maxDigestEntries, maxDigestBytes>>30)

// At returns a project in git at a commit that this server has checked out. It never makes a
// checkout, so a stored request cannot select a commit that was not on the project's branch.
func (m *Manager) At(current *Project, commit string) (*Project, error) {
	if commit == current.Commit {
		return current, nil
	}
	if s := m.state(current.Name); s.Git != "" && commitForm.MatchString(commit) {
		if p := s.readEarlier(current, commit); len(p.Errors) == 0 {
			return p, nil
		}
	}
	return nil, model.Errorf("The project has changed, and this server does not have the requested commit %.12s. Request the run again.", commit)
}

// Content identifies the files of a project. For a directory, newest is the file that changed last.
//
// The digest of a directory covers the names, modes and content of its files. It covers symbolic
// links and what they point to. It leaves out what Python, git and runs write there.
func (m *Manager) Content(p *Project) (c model.Content, newest string, err error) {
	s := m.state(p.Name)
	c.Branches, c.Lock = m.Branches(p), m.Lock(p)
	if s.Git != "" {
		c.Commit, c.Path = p.Commit, p.Directory
		return c, "", nil
	}
	w := &walk{root: p.Path, visited: map[[2]uint64]bool{}}
	cached := *cmp.Or(s.digests.Load(), new(map[fileid.ID][]byte))
	digests, sum := map[fileid.ID][]byte{}, sha256.New()
	err = s.user.Do(func() error {
		w.outputs = s.outputs(p)
		if err := w.visit("."); err != nil {
			return err
		}
		for _, e := range w.entries {
			if e.mode.IsRegular() && digests[e.id] == nil {
				if digests[e.id] = cached[e.id]; digests[e.id] == nil {
					digests[e.id] = digestFile(filepath.Join(w.root, e.path), e.size)
				}
			}
			e.describe(sum, digests[e.id])
		}
		return nil
	})
	if err != nil {
		return c, "", err
	}
	s.digests.Store(&digests)
	c.Directory = hex.EncodeToString(sum.Sum(nil))
	return c, w.newest, nil
}

// outputs returns the paths, relative to the project, that the server or Ansible's settings write to.
func (w *workspace) outputs(p *Project) (paths []string) {
	c := config.Salvage(config.Source{Getenv: func(string) (string, bool) { return "", false }, Dir: p.Path})
	written := []string{w.Dir, w.stateDir()}
	for _, setting := range []string{"DEFAULT_LOG_PATH", "CACHE_PLUGIN_CONNECTION", "DEFAULT_LOCAL_TMP"} {
		written = append(written, c.String(setting))
	}
	for _, path := range written {
		if filepath.IsAbs(path) {
			path, _ = filepath.Rel(p.Path, path) // "" after an error
		}
		// ansible.cfg names these paths, so it always counts.
		if path = filepath.Clean(path); path != "." && path != "ansible.cfg" && filepath.IsLocal(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// walk lists a directory in a fixed order. It reads no file, so a tree that is too large costs little.
type walk struct {
	root    string
	outputs []string
	visited map[[2]uint64]bool // directories, by device and inode
	entries []entry
	ignored []string // except for caches
	bytes   int64

	newest     string
	newestTime int64
}

type entry struct {
	path, target string
	mode         fs.FileMode
	size         int64
	id           fileid.ID // of a regular file
}

// describe adds an entry to the digest of a directory. content is the result of digestFile.
func (e entry) describe(sum hash.Hash, content []byte) {
	_, _ = fmt.Fprintf(sum, "%q %o %q %x\n", e.path, uint32(e.mode), e.target, content) // a hash never fails
}

const pythonCache = "__pycache__"

func (w *walk) visit(path string) error {
	name, full := filepath.Base(path), filepath.Join(w.root, path)
	if name == pythonCache {
		return nil
	}
	if name == ".git" || strings.HasSuffix(name, ".retry") || slices.Contains(w.outputs, path) {
		w.ignored = append(w.ignored, path)
		return nil
	}
	e := entry{path: path}
	info, err := os.Lstat(full)
	if err != nil { // it was just removed
		return nil //nolint:nilerr // so it is not content
	}
	if changed := fileid.Of(info).Ctime; path != "." && changed > w.newestTime && !info.IsDir() {
		w.newest, w.newestTime = path, changed
	}
	if e.mode = info.Mode(); e.mode&fs.ModeSymlink != 0 {
		if path != "." {
			e.target, _ = os.Readlink(full) // "" if it was just removed
		}
		if target, err := os.Stat(full); err == nil {
			info, e.mode = target, target.Mode()
		}
	}
	id := fileid.Of(info)
	if e.mode.IsRegular() {
		e.id, e.size = id.Key(), info.Size()
	}
	if path != "." && !slices.ContainsFunc(w.outputs, func(out string) bool { return strings.HasPrefix(out, path+"/") && e.target == "" }) { // a run may create the parents of its output
		w.entries = append(w.entries, e)
	}
	if w.bytes += e.size; w.bytes > maxDigestBytes || len(w.entries) > maxDigestEntries {
		return errTooLarge
	}
	if !e.mode.IsDir() || w.visited[[2]uint64{id.Dev, id.Ino}] {
		return nil
	}
	w.visited[[2]uint64{id.Dev, id.Ino}] = true
	children, err := os.ReadDir(full)
	if errors.Is(err, fs.ErrPermission) && path != "." { // a run cannot list it either
		return nil
	}
	for _, child := range children {
		if err == nil {
			err = w.visit(filepath.Join(path, child.Name()))
		}
	}
	return err
}

// digestFile returns the digest of a file's content, or nil if it cannot be read: a run cannot
// read it either.
func digestFile(path string, size int64) []byte {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a FIFO
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read
	sum := sha256.New()
	if _, err := io.Copy(sum, io.LimitReader(f, size)); err != nil {
		return nil
	}
	return sum.Sum(nil)
}

package projects

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/internal/lazyregexp"
)

// A git project has a mirror, and a checkout of each recent commit. Checkouts never change, so a
// push does not disturb a run. For a project with its own user, all this is in that user's home.
//
//	projects/NAME/mirror.git
//	projects/NAME/COMMIT/     a checkout
//	projects/NAME/current     a link to the checkout that runs use
//	projects/NAME/origin      the source and the ref of that link
const (
	mirror  = "mirror.git"
	current = "current"
	origin  = "origin"

	keptCheckouts = 5
)

var commitForm = lazyregexp.New(`^[0-9a-f]{40,64}$`)

// linkedCommit returns the commit of the current checkout, or "".
func (m *Manager) linkedCommit(s *state) (commit string) {
	link := filepath.Join(m.directory(s), current)
	_ = s.user.Do(func() (err error) { commit, err = os.Readlink(link); return err }) // there is none yet
	if source, _ := m.readOrigin(s); source != "" && source != s.source || !commitForm.MatchString(commit) || !s.user.Exists(link) {
		return ""
	}
	return commit
}

func (s *state) remove(path string) error {
	return s.user.Do(func() error { return os.RemoveAll(path) })
}

// checkout returns the content of a commit, which it checks out if necessary.
func (m *Manager) checkout(ctx context.Context, s *state, commit string) (*Project, error) {
	created, err := m.checkoutInto(ctx, s, m.directory(s), commit)
	if err != nil {
		return nil, err
	}
	if created {
		m.prune(ctx, s, commit)
	}
	return m.readCommit(s, commit), nil
}

// checkoutInto creates the checkout parent/COMMIT unless it exists.
func (m *Manager) checkoutInto(ctx context.Context, s *state, parent, commit string) (created bool, err error) {
	if !commitForm.MatchString(commit) {
		return false, fmt.Errorf("%q is not a commit", commit)
	}
	s.locks.files.Lock()
	defer s.locks.files.Unlock()
	dir, url := filepath.Join(parent, commit), parseRemote(s.Git).url
	if s.user.Exists(dir) {
		return false, nil
	}
	fresh := filepath.Join(m.directory(s), "checkout.new")
	if err := s.remove(fresh); err != nil {
		return false, err
	}
	if _, err := m.git(ctx, s, "-C", mirror, "cat-file", "-e", commit); err != nil { // a force push has left it on no branch
		if _, err := m.git(ctx, s, "-C", mirror, "fetch", "--quiet", "--", url, commit); err != nil {
			return false, err
		}
	}
	for _, args := range [][]string{
		{"clone", "--quiet", "--shared", "--no-checkout", mirror, fresh},
		{"-C", fresh, "config", "remote.origin.url", url}, // submodule URLs may be relative to it
		{"-C", fresh, "checkout", "--quiet", "--detach", commit},
		{"-C", fresh, "submodule", "--quiet", "update", "--init", "--recursive"},
	} {
		if _, err := m.git(ctx, s, args...); err != nil {
			return false, err
		}
	}
	return true, s.user.Do(func() error { return cmp.Or(os.MkdirAll(parent, 0o700), os.Rename(fresh, dir)) })
}

// activate makes a checkout the one that runs use.
func (m *Manager) activate(s *state, p *Project) error {
	if m.linkedCommit(s) == p.Commit && m.get(s).Commit == p.Commit {
		return nil
	}
	link := filepath.Join(m.directory(s), current)
	err := s.user.Do(func() error {
		return cmp.Or(os.RemoveAll(link+".new"), os.Symlink(p.Commit, link+".new"), os.Rename(link+".new", link))
	})
	if err != nil {
		return err
	}
	s.setCurrent(p)
	m.Changed()
	return nil
}

func (s *state) setCurrent(p *Project) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = p
}

// change replaces the current content, if there is any, with a modified copy.
func (s *state) change(modify func(*Project)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		p := *s.current
		modify(&p)
		s.current = &p
	}
}

// prune removes old checkouts that no open request names. What it cannot remove stays until the next time.
func (m *Manager) prune(ctx context.Context, s *state, newest string) {
	top, used := m.directory(s), []string{newest, m.linkedCommit(s)}
	open, err := m.DB.OpenRequests(ctx)
	if err != nil {
		return
	}
	for _, q := range open {
		used = append(used, q.Content.Commit, q.Content.Base)
	}
	_ = s.user.Do(func() error {
		entries, err := os.ReadDir(top)
		var unused []fs.FileInfo
		for _, e := range entries {
			if st, err := e.Info(); err == nil && e.IsDir() && commitForm.MatchString(e.Name()) && !slices.Contains(used, e.Name()) {
				unused = append(unused, st)
			}
		}
		slices.SortFunc(unused, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
		for _, st := range unused[min(keptCheckouts, len(unused)):] {
			if time.Since(st.ModTime()) > 24*time.Hour { // a run that a5dd2967 started may still use it
				_ = os.RemoveAll(filepath.Join(top, st.Name()))
			}
		}
		return err
	})
}

// lfsPointers returns an error if a checkout has Git LFS pointers in place of the files' contents.
func (m *Manager) lfsPointers(ctx context.Context, s *state, p *Project) error {
	dirs := []string{"."}
	if s.user.Exists(filepath.Join(p.root, ".gitmodules")) {
		out, _ := m.git(ctx, s, "-C", p.root, "submodule", "--quiet", "foreach", "--recursive", `printf '%s\0' "$displaypath"`) // it worked for the checkout
		dirs = append(dirs, splitNames(out)...)
	}
	var files []string
	for _, dir := range dirs {
		out, _ := m.git(ctx, s, "-C", filepath.Join(p.root, dir), "grep", "-z", "-l", "-I", "-F", // it fails if nothing matches
			"-e", "version https://git-lfs.github.com/spec/v1", "--", ":(attr:filter=lfs)")
		for _, name := range splitNames(out) {
			files = append(files, filepath.Join(dir, name))
		}
	}
	if len(files) == 0 {
		return nil
	}
	return fmt.Errorf("runs get Git LFS pointers in place of these files: %s; install git-lfs on the server and push a new commit",
		strings.Join(files[:min(len(files), 10)], ", "))
}

func splitNames(out string) []string {
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 })
}

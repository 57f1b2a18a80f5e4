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
const (
	mirror  = "mirror.git"
	current = "current"

	keptCheckouts = 5
)

var commitForm = lazyregexp.New(`^[0-9a-f]{40,64}$`)

// linkedCommit returns the commit of the current checkout, or "".
func (m *Manager) linkedCommit(s *state) (commit string) {
	link := filepath.Join(m.directory(s), current)
	_ = s.user.Do(func() (err error) { commit, err = os.Readlink(link); return err }) // there is none yet
	if !commitForm.MatchString(commit) || !s.user.Exists(link) {
		return ""
	}
	return commit
}

// fetch updates the mirror and returns the head of the project's branch. If the settings name no
// branch, that is the repository's default branch.
func (m *Manager) fetch(ctx context.Context, s *state) (commit, branch string, err error) {
	top, url := m.directory(s), parseRemote(s.Git).url
	if err := s.user.Do(func() error { return os.MkdirAll(top, 0o700) }); err != nil {
		return "", "", err
	}
	if !s.user.Exists(filepath.Join(top, mirror, "HEAD")) {
		if err := s.remove(filepath.Join(top, mirror)); err != nil {
			return "", "", err
		}
		_, err = m.git(ctx, s, "clone", "--quiet", "--mirror", "--", url, mirror)
	} else {
		_, err = m.git(ctx, s, "-C", mirror, "fetch", "--quiet", "--prune", "--force", "--", url, "+refs/*:refs/*")
	}
	if err != nil {
		return "", "", err
	}
	branch, ref := s.Branch, "refs/heads/"+s.Branch
	if branch == "" {
		head, err := m.git(ctx, s, "ls-remote", "--symref", "--", url, "HEAD") // ref: refs/heads/main	HEAD
		if err != nil {
			return "", "", err
		}
		ref, _, _ = strings.Cut(strings.TrimPrefix(head, "ref: "), "\t") // a commit, if HEAD is detached
		branch = strings.TrimPrefix(ref, "refs/heads/")
	}
	commit, err = m.git(ctx, s, "-C", mirror, "rev-parse", "--verify", "--quiet", "--end-of-options", ref+"^{commit}")
	if err != nil || !commitForm.MatchString(commit) {
		return "", "", fmt.Errorf("the repository has no branch %q", cmp.Or(branch, "HEAD"))
	}
	return commit, branch, nil
}

func (s *state) remove(path string) error {
	return s.user.Do(func() error { return os.RemoveAll(path) })
}

// checkout returns the content of a commit, which it checks out if necessary.
func (m *Manager) checkout(ctx context.Context, s *state, commit string) (*Project, error) {
	if !commitForm.MatchString(commit) {
		return nil, fmt.Errorf("%q is not a commit", commit)
	}
	dir, url := filepath.Join(m.directory(s), commit), parseRemote(s.Git).url
	if s.user.Exists(dir) {
		return m.readCommit(s, commit), nil
	}
	fresh := filepath.Join(m.directory(s), "checkout.new")
	if err := s.remove(fresh); err != nil {
		return nil, err
	}
	if _, err := m.git(ctx, s, "-C", mirror, "cat-file", "-e", commit); err != nil { // a force push has left it on no branch
		if _, err := m.git(ctx, s, "-C", mirror, "fetch", "--quiet", "--", url, commit); err != nil {
			return nil, err
		}
	}
	for _, args := range [][]string{
		{"clone", "--quiet", "--shared", "--no-checkout", mirror, fresh},
		{"-C", fresh, "config", "remote.origin.url", url}, // submodule URLs may be relative to it
		{"-C", fresh, "checkout", "--quiet", "--detach", commit},
		{"-C", fresh, "submodule", "--quiet", "update", "--init", "--recursive"},
	} {
		if _, err := m.git(ctx, s, args...); err != nil {
			return nil, err
		}
	}
	if err := s.user.Do(func() error { return os.Rename(fresh, dir) }); err != nil {
		return nil, err
	}
	p := m.readCommit(s, commit)
	m.prune(ctx, s, commit)
	return p, nil
}

// activate makes a checkout the one that runs use.
func (m *Manager) activate(s *state, p *Project) error {
	if m.linkedCommit(s) == p.Commit && m.Commit(s.name) == p.Commit {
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

// prune removes old checkouts that no open request names. What it cannot remove stays until the next time.
func (m *Manager) prune(ctx context.Context, s *state, newest string) {
	top, used := m.directory(s), []string{newest, m.linkedCommit(s)}
	open, err := m.DB.OpenRequests(ctx)
	if err != nil {
		return
	}
	for _, q := range open {
		used = append(used, q.Content.Commit)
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
	if s.user.Exists(filepath.Join(p.Path, ".gitmodules")) {
		out, _ := m.git(ctx, s, "-C", p.Path, "submodule", "--quiet", "foreach", "--recursive", `printf '%s\0' "$displaypath"`) // it worked for the checkout
		dirs = append(dirs, splitNames(out)...)
	}
	var files []string
	for _, dir := range dirs {
		out, _ := m.git(ctx, s, "-C", filepath.Join(p.Path, dir), "grep", "-z", "-l", "-I", "-F", // it fails if nothing matches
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

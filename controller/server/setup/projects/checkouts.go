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

// CurrentCheckout returns the link to the checkout that the runs of a git project use. stateDir is
// the data directory, or that of the project's user.
func CurrentCheckout(stateDir, project string) string {
	return filepath.Join(stateDir, "projects", project, current)
}

// linkedCommit returns the commit of the current checkout, or "".
func (w *workspace) linkedCommit() (commit string) {
	link := filepath.Join(w.directory(), current)
	_ = w.user.Do(func() (err error) { commit, err = os.Readlink(link); return err }) // there is none yet
	if source, _ := w.readOrigin(); source != "" && source != w.source || !commitForm.MatchString(commit) || !w.user.Exists(link) {
		return ""
	}
	return commit
}

func (w *workspace) remove(path string) error {
	return w.user.Do(func() error { return os.RemoveAll(path) })
}

// subdirectories lists the directories in parent, as far as they can be read.
func (w *workspace) subdirectories(parent string) (list []fs.FileInfo) {
	_ = w.user.Do(func() error {
		entries, err := os.ReadDir(parent)
		for _, e := range entries {
			if st, err := e.Info(); err == nil && e.IsDir() {
				list = append(list, st)
			}
		}
		return err
	})
	return list
}

// checkout returns the content of a commit, which it checks out if necessary.
func (w *workspace) checkout(ctx context.Context, commit string) (*Project, error) {
	created, err := w.checkoutInto(ctx, w.directory(), commit)
	if err != nil {
		return nil, err
	}
	if created {
		w.prune(ctx, commit)
	}
	return w.readCommit(commit), nil
}

// checkoutInto creates the checkout parent/COMMIT unless it exists.
func (w *workspace) checkoutInto(ctx context.Context, parent, commit string) (created bool, err error) {
	if !commitForm.MatchString(commit) {
		return false, fmt.Errorf("%q is not a commit", commit)
	}
	w.locks.files.Lock()
	defer w.locks.files.Unlock()
	dir, url := filepath.Join(parent, commit), parseRemote(w.Git).url
	refusal, known := w.locks.verified.Load(dir)
	exists := w.user.Exists(dir)
	if exists && known && refusal == nil {
		return false, nil
	}
	filters, err := w.otherFilters(ctx)
	if err != nil {
		return false, err
	}
	if exists { // an earlier release may have left pointers in it
		err := w.verifyCheckout(ctx, dir, filters)
		if ctx.Err() == nil {
			w.locks.verified.Store(dir, err)
		}
		return false, err
	}
	fresh := filepath.Join(w.directory(), "checkout.new")
	if err := w.remove(fresh); err != nil {
		return false, err
	}
	if _, err := w.git(ctx, "-C", mirror, "cat-file", "-e", commit); err != nil { // a force push has left it on no branch
		if _, err := w.git(ctx, "-C", mirror, "fetch", "--quiet", "--", url, commit); err != nil {
			return false, err
		}
	}
	for _, args := range [][]string{
		{"clone", "--quiet", "--shared", "--no-checkout", mirror, fresh},
		{"-C", fresh, "config", "remote.origin.url", url}, // submodule URLs may be relative to it
		{"-C", fresh, "checkout", "--quiet", "--detach", commit},
	} {
		if _, err := w.git(ctx, append(requireFilters(filters), args...)...); err != nil {
			return false, err
		}
	}
	if err := w.updateSubmodules(ctx, fresh, filters); err != nil {
		return false, err
	}
	if err := w.verifyCheckout(ctx, fresh, filters); err != nil {
		return false, err
	}
	w.locks.verified.Store(dir, nil)
	return true, w.user.Do(func() error { return cmp.Or(os.MkdirAll(parent, 0o700), os.Rename(fresh, dir)) })
}

// updateSubmodules checks out the submodules of a checkout. It first looks whether there are any,
// because `git submodule` is a shell script that takes longer than the rest of a small checkout.
func (w *workspace) updateSubmodules(ctx context.Context, dir string, filters []string) error {
	const submoduleMode = "\n160000 "
	directories, err := w.git(ctx, "-C", dir, "ls-tree", "-r", "-d", "HEAD")
	// After an error, such as a list beyond maxListing, git has to look for them itself.
	if err == nil && !strings.Contains("\n"+directories, submoduleMode) {
		return nil
	}
	_, err = w.git(ctx, append(requireFilters(filters), "-C", dir, "submodule", "--quiet", "update", "--init", "--recursive")...)
	return err
}

// activate makes a checkout the one that runs use.
func (s *state) activate(p *Project) error {
	if s.linkedCommit() == p.Commit && s.get().Commit == p.Commit {
		return nil
	}
	link := filepath.Join(s.directory(), current)
	err := s.user.Do(func() error {
		return cmp.Or(os.RemoveAll(link+".new"), os.Symlink(p.Commit, link+".new"), os.Rename(link+".new", link))
	})
	if err != nil {
		return err
	}
	s.setCurrent(p)
	s.Changed()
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

// prune removes old checkouts that no open request and no stored revision names. What it cannot
// remove stays until the next time.
func (w *workspace) prune(ctx context.Context, newest string) {
	top, used := w.directory(), []string{newest, w.linkedCommit()}
	open, err := w.DB.OpenRequests(ctx)
	if err != nil {
		return
	}
	for _, q := range open {
		used = append(used, q.Content.Commit, q.Content.Base)
	}
	released, err := w.DB.ReleasedCommits(ctx, w.name)
	if err != nil {
		return
	}
	used = append(used, released...)
	used = append(used, w.pruneCombined(used)...)
	unused := slices.DeleteFunc(w.subdirectories(top), func(st fs.FileInfo) bool {
		return !commitForm.MatchString(st.Name()) || slices.Contains(used, st.Name())
	})
	slices.SortFunc(unused, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, st := range unused[min(keptCheckouts, len(unused)):] {
		if time.Since(st.ModTime()) > 24*time.Hour { // a run whose request names no commit may still use it
			w.locks.verified.Delete(filepath.Join(top, st.Name()))
			_ = w.remove(filepath.Join(top, st.Name()))
		}
	}
}

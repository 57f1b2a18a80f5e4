package projects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
	"volant/internal/wait"
)

// Checkouts of refs that requesters choose are kept apart, so that no job is ever read from them.
//
//	projects/NAME/launch/COMMIT/
const (
	launchDir = "launch"
	// keepLaunched is how long after its last use a checkout remains that no open request names.
	keepLaunched = time.Hour
)

// launch is the preparation of another ref for one request.
type launch struct {
	base   *Project
	ref    settings.Ref
	commit string

	done    bool
	project *Project
	err     error
}

// allowedRef returns a ref if launch_refs allows one of its full names.
func (w *workspace) allowedRef(text string) (ref settings.Ref, err error) {
	if err := ref.UnmarshalText([]byte(text)); err != nil {
		return "", model.Errorf("%s.", err)
	}
	if !slices.ContainsFunc(ref.FullNames(), w.AllowsRef) {
		return "", w.notAllowed(ref)
	}
	return ref, w.userErr
}

func (w *workspace) notAllowed(ref settings.Ref) error {
	if len(w.LaunchRefs) == 0 {
		return model.Errorf("The project %s allows no other ref: it has no launch_refs in %s.", w.name, settings.Name)
	}
	return model.Errorf("The ref %s is not allowed. It must match launch_refs: %s.", ref, strings.Trim(fmt.Sprint(w.LaunchRefs), "[]"))
}

// fetchRef fetches the repository and returns the commit of a ref that launch_refs allows.
func (w *workspace) fetchRef(ctx context.Context, ref settings.Ref) (string, error) {
	if err := w.updateMirror(ctx); err != nil {
		return "", err
	}
	commit, full, err := w.resolve(ctx, ref)
	if err == nil && !w.AllowsRef(full) {
		err = w.notAllowed(full)
	}
	return commit, err
}

// refError makes the cause of a failure fit for the requester.
func refError(ref settings.Ref, err error) error {
	if err == nil || errors.As(err, new(model.UserError)) {
		return err
	}
	return model.Errorf("The ref %s cannot be used: %s.", ref, strings.TrimSuffix(printable(err.Error()), "."))
}

// ResolveRef fetches a ref that a requester has chosen. It returns base, which defines the jobs,
// with the files of that ref. It runs no code of the ref. paths must exist there.
func (m *Manager) ResolveRef(ctx context.Context, base *Project, text string, paths []string) (*Project, error) {
	s := m.state(base.Name)
	ctx, cancel := s.whileCurrent(ctx)
	defer cancel()
	ref, err := s.allowedRef(text)
	if err != nil {
		return nil, err
	}
	commit, err := s.fetchRef(ctx, ref)
	if err != nil {
		return nil, refError(ref, err)
	}
	p, err := s.checkoutRef(ctx, base, ref, commit)
	if err == nil {
		err = s.user.Do(func() error { return jobs.CheckPaths(p.Path, paths) })
	}
	return p, refError(ref, err)
}

// checkoutRef returns base with the files and requirements of another commit.
func (w *workspace) checkoutRef(ctx context.Context, base *Project, ref settings.Ref, commit string) (*Project, error) {
	parent := filepath.Join(w.directory(), launchDir)
	if _, err := w.checkoutInto(ctx, parent, commit); err != nil {
		return nil, err
	}
	p := *base
	p.Commit, p.Ref, p.Subject, p.Author, p.root = commit, ref.Short(), "", "", filepath.Join(parent, commit)
	var err error
	if p.Path, err = w.subdirectory(p.root); err != nil {
		return nil, err
	}
	return &p, w.user.Do(func() error {
		f, _ := jobs.Parse(p.Path, base.text) // the files of other jobs may be missing
		p.requirements = f.Requirements
		return cmp.Or(os.Chtimes(p.root, time.Now(), time.Now()), jobs.CheckPaths(p.Path, p.requirements))
	})
}

// PrepareRef returns the project for a queued request with another ref, once its commit is checked
// out and its requirements are installed. Until then it returns nil, and Run does that work.
func (m *Manager) PrepareRef(base *Project, q *model.Request) (*Project, error) {
	s := m.state(base.Name)
	ref, err := s.allowedRef(q.Options.Ref)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l, known := s.launches[q.ID]
	if !known {
		s.launches[q.ID] = launch{base: base, ref: ref, commit: q.Content.Commit}
		wait.Signal(s.wake)
	}
	return l.project, l.err
}

// prepareRefs does the work that PrepareRef has asked for.
func (s *state) prepareRefs(ctx context.Context) {
	s.mu.Lock()
	all := maps.Clone(s.launches)
	s.mu.Unlock()
	for id, l := range all {
		if l.done {
			continue
		}
		p, err := s.prepareRef(ctx, l)
		if ctx.Err() != nil {
			return
		}
		l.done, l.err = true, refError(l.ref, err)
		if err == nil {
			l.project = p
		}
		s.mu.Lock()
		s.launches[id] = l
		s.mu.Unlock()
		s.Changed()
	}
	s.pruneRefs(ctx, slices.Collect(maps.Keys(all)))
}

func (s *state) prepareRef(ctx context.Context, l launch) (*Project, error) {
	if !commitForm.MatchString(l.commit) {
		return nil, fmt.Errorf("%q is not a commit", l.commit)
	}
	// If another server resolved the ref, the database alone must not select the code that runs.
	if !s.user.Exists(filepath.Join(s.directory(), launchDir, l.commit)) {
		head, err := s.fetchRef(ctx, l.ref)
		if err != nil {
			return nil, err
		}
		if _, err := s.git(ctx, "-C", mirror, "merge-base", "--is-ancestor", l.commit, head); err != nil {
			return nil, fmt.Errorf("it does not contain the requested commit %.12s; request the run again", l.commit)
		}
	}
	p, err := s.checkoutRef(ctx, l.base, l.ref, l.commit)
	if err != nil {
		return nil, err
	}
	s.locks.syncing.Lock() // one installation at a time
	defer s.locks.syncing.Unlock()
	if err := s.install(ctx, p); err != nil && !s.installed(p) {
		return nil, err
	}
	return p, nil
}

// pruneRefs removes the checkouts, and those of the preparations for requests, that no open request
// needs. What it cannot remove stays until the next time.
func (s *state) pruneRefs(ctx context.Context, requests []int64) {
	parent := filepath.Join(s.directory(), launchDir)
	old := slices.DeleteFunc(s.subdirectories(parent), func(st fs.FileInfo) bool { return time.Since(st.ModTime()) <= keepLaunched })
	if len(old)+len(requests) == 0 {
		return
	}
	open, err := s.DB.OpenRequests(ctx)
	if err != nil {
		return
	}
	s.mu.Lock()
	for _, id := range requests {
		if !slices.ContainsFunc(open, func(q *model.Request) bool { return q.ID == id }) {
			delete(s.launches, id)
		}
	}
	s.mu.Unlock()
	s.locks.files.Lock()
	defer s.locks.files.Unlock()
	for _, st := range old {
		if !slices.ContainsFunc(open, func(q *model.Request) bool { return q.Content.Commit == st.Name() }) {
			_ = s.remove(filepath.Join(parent, st.Name()))
		}
	}
}

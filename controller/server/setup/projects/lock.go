package projects

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"volant/controller/change"
	"volant/controller/project/lock"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/internal/wait"
)

// A project with a volant.lock has an environment in place of an installation of its requirements.
// Commits with the same lock share it, and any server can build it again.
//
//	projects/NAME/environments/    see lock.EnvironmentDir

const (
	// keepRolloutUndo is how long hosts keep the undo data of a rollout, whatever undo_max_age is.
	keepRolloutUndo = 30 * 24 * time.Hour
	// rebuildAfter is how long commands report a failed build before they cause another one.
	rebuildAfter    = time.Minute
	checkBuildEvery = 500 * time.Millisecond
)

func (w *workspace) environments() string { return filepath.Join(w.directory(), "environments") }

// findLock returns the path of the lock that a run of the project finds, or "".
func (w *workspace) findLock(p *Project) (path string, err error) {
	if p.Path == "" {
		return "", nil
	}
	err = w.user.Do(func() error {
		if path, err = lock.Find(p.Path); path == "" || p.root == "" {
			return err
		}
		name, _ := filepath.Rel(p.root, path) // both are absolute
		return cmp.Or(err, jobs.CheckPaths(p.root, []string{name}))
	})
	return path, err
}

// locked reports whether a project has a lock, which may be invalid.
func (w *workspace) locked(p *Project) bool {
	path, err := w.findLock(p) // readLock reports the error
	return path != "" || err != nil
}

// Lock returns the digest of a project's lock. It is "" if there is none, or if it cannot be read,
// which RunEnviron reports.
func (m *Manager) Lock(p *Project) (digest string) {
	s := m.state(p.Name)
	if path, err := s.findLock(p); path != "" && err == nil {
		_ = s.user.Do(func() (err error) { digest, err = lock.Digest(path); return err })
	}
	return digest
}

// readLock returns the lock of a project, or nil. One that is stale comes with an error.
func (s *state) readLock(p *Project) (f *lock.File, err error) {
	path, err := s.findLock(p)
	if path == "" || err != nil {
		return nil, err
	}
	err = s.user.Do(func() error {
		digest, _ := lock.Digest(path) // Read reports the error
		if f = s.validLock.Load(); f != nil && f.Path == path && f.Digest == digest {
			return f.Changed()
		}
		if f, err = lock.Read(path); err != nil {
			return err
		}
		if err = f.Stale(); err == nil {
			s.validLock.Store(f)
		}
		return err
	})
	return f, err
}

// buildEnvironment is install for a project with a lock.
func (s *state) buildEnvironment(ctx context.Context, p *Project) error {
	dir, err := s.requirementsDir(p)
	if err != nil || s.complete(dir) {
		return err
	}
	s.pruneRequirements(ctx, filepath.Join(s.directory(), requirementsDirectory, "none"))
	return s.attempt(ctx, dir, func() error {
		ctx, cancel := s.limitInstall(ctx, dir)
		defer cancel()
		err := s.withLogin(func(login bool) error {
			_, err := s.download(ctx, p, login, s.Program, "lock", "--install")
			return err
		})
		if err == nil && !s.complete(dir) {
			return fmt.Errorf("%s changed during the installation", lock.Name)
		}
		return err
	})
}

// buildWanted builds the environments of earlier commits that Ready has asked for.
func (s *state) buildWanted(ctx context.Context) {
	s.mu.Lock()
	wanted := maps.Clone(s.wanted)
	s.mu.Unlock()
	for dir, p := range wanted {
		s.locks.syncing.Lock() // one installation at a time
		if err := s.buildEnvironment(ctx, p); err != nil && ctx.Err() == nil {
			s.Log.Warn("Building the environment of an earlier commit failed", "project", s.name, "commit", p.Commit, "error", err)
		}
		s.locks.syncing.Unlock()
		s.mu.Lock()
		delete(s.wanted, dir)
		s.mu.Unlock()
	}
}

// AwaitEnviron is RunEnviron, but first waits for the environment of a lock to be built: a process
// that had to build it would lack the project's credentials. The build outlasts ctx. With a lock,
// the variables also come with an error, because some commands can do without its environment.
func (m *Manager) AwaitEnviron(ctx context.Context, p *Project) ([]string, error) {
	s, since := m.state(p.Name), m.Now().Add(-rebuildAfter)
	if !s.locked(p) {
		return m.RunEnviron(p)
	}
	for !m.Ready(p, since) {
		if !wait.Sleep(ctx, checkBuildEvery) {
			break
		}
	}
	_, err := m.RunEnviron(p)
	return s.ansibleEnviron(p, ""), err
}

// Provides reports whether a run of p can have the requirements that an earlier one had. It does
// not wait for an environment that is missing, but has it built.
func (m *Manager) Provides(p *Project, earlier model.Content) bool {
	if m.Lock(p) != earlier.Lock { // a release before 0.4.0 has ignored the lock
		return false
	}
	if earlier.Lock != "" && !m.Ready(p, m.Now().Add(-lastRetry)) {
		return true
	}
	_, err := m.RunEnviron(p.WithBranches(earlier.Branches))
	return err == nil
}

// PruneEnvironments removes the environments of a project that were not used recently. It keeps those
// of the given locks, of the current commit, of open requests, and of runs that may still be undone.
func (m *Manager) PruneEnvironments(ctx context.Context, project string, locks []string, now time.Time) error {
	s := m.state(project)
	p, found := s.get(), s.subdirectories(s.environments())
	c := s.config(p)
	if len(found) == 0 || p.Path == "" || c == nil || s.userErr != nil {
		return nil
	}
	undo, err := change.ReadSettings(c)
	if err != nil {
		return nil //nolint:nilerr // runs report it, and meanwhile everything stays
	}
	requested, err := m.DB.RequestedLocks(ctx, project, now.Add(-max(undo.MaxAge, keepRolloutUndo)))
	if err != nil {
		return err
	}
	needed := map[string]bool{}
	for _, digest := range slices.Concat(locks, requested, []string{m.Lock(p)}) {
		if commitForm.MatchString(digest) {
			needed[lock.EnvironmentDir(s.environments(), digest)] = true
		}
	}
	for _, st := range found {
		if dir := filepath.Join(s.environments(), st.Name()); !needed[dir] && now.Sub(st.ModTime()) > lock.KeepUnused {
			err = cmp.Or(err, s.user.Do(func() error { _, err := lock.Remove(dir); return err }))
		}
	}
	return err
}

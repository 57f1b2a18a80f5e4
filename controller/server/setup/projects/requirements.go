package projects

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/project/lock"
	"volant/controller/server/model"
	"volant/internal/lfs"
	"volant/internal/panics"
	"volant/internal/wait"
)

// Requirements are installed once for each content of their files, into a directory that is named
// after its digest. Commits with the same files share it. An installation never changes: when a
// branch that the requirements follow moves, there is a new one.
//
//	projects/NAME/requirements/DIGEST/{roles,collections,python}
//	projects/NAME/requirements/DIGEST-BRANCHES/...    with the digest of the branches
//	projects/NAME/requirements/DIGEST.branches        see branches.go

const (
	requirementsDirectory = "requirements"

	installTimeout   = 15 * time.Minute
	maxInstalled     = 4 << 30 // bytes
	maxRequirements  = 1 << 20 // bytes of one file
	keepRequirements = 30 * 24 * time.Hour
	keepReplaced     = time.Hour // after its last use, for commands other than runs
	checkSizeEvery   = 2 * time.Second
)

// install is an attempt to install requirements.
type install struct {
	running bool
	err     error
	ended   time.Time
}

// requirementsDir returns the directory for the requirements of a project, or "" if it has none.
func (s *state) requirementsDir(p *Project) (string, error) {
	f, err := s.readLock(p)
	if err != nil {
		return "", err
	}
	if f != nil {
		return lock.EnvironmentDir(s.environments(), f.Digest), nil
	}
	base, err := s.requirementsBase(p)
	current, _ := s.branches(base)
	return installationDir(base, cmp.Or(p.branches, current)), err
}

func installationDir(base, branches string) string {
	if base == "" || branches == "" {
		return base
	}
	return base + branchesDigest(branches)
}

func branchesDigest(branches string) string {
	sum := sha256.Sum256([]byte(branches))
	return "-" + hex.EncodeToString(sum[:16])
}

// requirementsBase is requirementsDir without the part that depends on branches. It is "" with a lock.
func (w *workspace) requirementsBase(p *Project) (string, error) {
	if len(p.requirements) == 0 || w.locked(p) {
		return "", nil
	}
	sum := sha256.New()
	sum.Write([]byte(w.getenv(collectionsPath))) // collections that are there are not installed
	err := w.user.Do(func() error {
		for _, name := range p.requirements {
			text, err := readRequirements(filepath.Join(p.Path, name))
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			sum.Write(fmt.Appendf(nil, "%s %d\n%s", filepath.Ext(name), len(text), text))
		}
		return nil
	})
	return filepath.Join(w.directory(), requirementsDirectory, hex.EncodeToString(sum.Sum(nil)[:16])), err
}

func readRequirements(path string) ([]byte, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > maxRequirements {
		return nil, errors.New("it is not a regular file of at most 1 MB")
	}
	return os.ReadFile(path)
}

// Ready reports whether a run need not wait for its requirements: they are installed, or an attempt
// has failed after since, which RunEnviron then reports. Otherwise it has them installed.
func (m *Manager) Ready(p *Project, since time.Time) bool {
	s := m.state(p.Name)
	dir, err := s.requirementsDir(p)
	current, usable := p.Commit == m.Commit(p.Name), s.source != "" && s.userErr == nil
	if dir == "" || err != nil || !usable || s.complete(dir) || !current && !s.locked(p) {
		return true
	}
	last := s.lastInstall(dir)
	if last.ended.After(since) {
		return true
	}
	if !last.running && current {
		s.syncAfter(0)
	} else if !last.running {
		s.mu.Lock()
		s.wanted[dir] = p
		s.mu.Unlock()
		wait.Signal(s.wake)
	}
	return false
}

func (s *state) lastInstall(dir string) install {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.installs[dir]
}

// installed reports whether a project has an installation, although perhaps not of the newest commits.
func (s *state) installed(p *Project) bool {
	dir, err := s.requirementsDir(p)
	return err == nil && (dir == "" || s.complete(dir))
}

// complete reports whether runs can use a directory that requirementsDir has returned.
func (w *workspace) complete(dir string) (ok bool) {
	if filepath.Dir(dir) != w.environments() {
		return w.user.Exists(dir)
	}
	_ = w.user.Do(func() error { ok = lock.Installed(dir); return nil })
	return ok
}

// install installs the requirements of a project unless they are there, at the heads of the
// branches that they follow. After an error, an earlier installation stays in use.
func (s *state) install(ctx context.Context, p *Project) error {
	if s.locked(p) {
		return s.buildEnvironment(ctx, p)
	}
	base, err := s.requirementsBase(p)
	if base == "" || err != nil {
		return err
	}
	branches, lookupErr := s.remoteBranches(ctx, p, base)
	switch {
	case lookupErr != nil && s.installed(p):
		return lookupErr
	case lookupErr == nil && s.user.Exists(installationDir(base, branches)):
		return s.setBranches(ctx, base, branches)
	}
	current, _ := s.branches(base)
	return s.attempt(ctx, installationDir(base, current), func() error {
		switch {
		case lookupErr == nil:
			if err := s.installInto(ctx, p, base, branches); err != nil {
				return err
			}
			return s.setBranches(ctx, base, branches)
		case current == "": // ansible-galaxy may succeed, or explain the error better
			return cmp.Or(s.installInto(ctx, p, base, ""), lookupErr)
		}
		return lookupErr
	})
}

// attempt runs an installation, and keeps its state for Ready, which asks for dir.
func (s *state) attempt(ctx context.Context, dir string, do func() error) error {
	last := s.lastInstall(dir)
	last.running = true
	s.mu.Lock()
	s.installs[dir] = last
	s.mu.Unlock()
	err := do()
	s.mu.Lock()
	s.installs[dir] = (install{err: err, ended: s.Now()})
	if err == nil || ctx.Err() != nil {
		delete(s.installs, dir)
	}
	s.mu.Unlock()
	s.Changed()
	return err
}

// limitInstall returns a context that also ends when an installation into dir takes too long or gets too large.
func (w *workspace) limitInstall(ctx context.Context, dir string) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	ctx, cancel := context.WithTimeoutCause(ctx, installTimeout, fmt.Errorf("timed out after %s", installTimeout))
	go panics.Log(w.Log, func() { // ends with ctx
		defer stop(nil)
		for wait.Sleep(ctx, checkSizeEvery) {
			if w.size(dir) > maxInstalled {
				stop(fmt.Errorf("the installation is larger than %d GB", maxInstalled>>30))
			}
		}
	})
	return ctx, cancel
}

func (w *workspace) installInto(ctx context.Context, p *Project, base, branches string) error {
	fresh := base + ".new"
	defer w.remove(fresh) //nolint:errcheck // the next attempt removes it
	ctx, cancel := w.limitInstall(ctx, fresh)
	defer cancel()
	if err := w.withLogin(func(login bool) error { return w.installFiles(ctx, p, fresh, login) }); err != nil {
		return err
	}
	if branches != "" {
		if now, err := w.remoteBranches(ctx, p, base); err != nil || now != branches {
			return cmp.Or(err, errBranchMoved)
		}
	}
	w.pruneRequirements(ctx, base)
	return w.user.Do(func() error { return os.Rename(fresh, installationDir(base, branches)) })
}

// installFiles installs what each requirements file names into an emptied directory.
func (w *workspace) installFiles(ctx context.Context, p *Project, dir string, login bool) error {
	if err := w.user.Do(func() error { return errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)) }); err != nil {
		return err
	}
	for _, name := range p.requirements {
		galaxy := !strings.HasSuffix(name, ".txt") // pip gets no credentials: it runs the code of the packages that it builds
		if _, err := w.download(ctx, p, login && galaxy, w.Program, "setup", "--into", dir, "--requirements="+name, "--installed="+w.getenv(collectionsPath)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	// With git-lfs, a pointer can only be part of a published archive. It may be an image of the
	// role's manual, so only a task that uses it fails.
	if hasGitLFS() {
		return nil
	}
	return w.user.Do(func() error { return lfs.Find(dir) })
}

// pruneRequirements removes the installations that are not in use and were replaced, or are old.
// What it cannot remove stays until the next time.
func (w *workspace) pruneRequirements(ctx context.Context, base string) {
	open, err := w.DB.OpenRequests(ctx)
	if err != nil {
		return
	}
	current, _ := w.branches(base)
	for _, st := range w.subdirectories(filepath.Dir(base)) {
		path, keep := filepath.Join(filepath.Dir(base), st.Name()), keepRequirements
		if strings.HasPrefix(path, base+"-") {
			keep = keepReplaced
		}
		used := path == installationDir(base, current) || slices.ContainsFunc(open, func(q *model.Request) bool {
			return strings.HasSuffix(path, branchesDigest(q.Content.Branches))
		})
		if !used && time.Since(st.ModTime()) > keep {
			_ = w.remove(path)
		}
	}
}

// installError extracts the cause from the output of ansible-galaxy or pip. ansible-galaxy reports
// a role that it could not install as a warning.
func installError(out string) string {
	for _, mark := range []string{"[WARNING]: - ", "[ERROR]: ", "ERROR: ", "fatal: "} {
		_, rest, ok := strings.Cut("\n"+out, "\n"+mark)
		if ok && (mark != "[WARNING]: - " || strings.Contains(rest, "NOT installed successfully")) {
			rest, _, _ = strings.Cut(rest, "\n\n")
			rest, _, _ = strings.Cut(rest, "\n[")
			return strings.Join(strings.Fields(rest), " ")
		}
	}
	out = strings.TrimSpace(out)
	return out[strings.LastIndexByte(out, '\n')+1:]
}

func (w *workspace) size(dir string) (total int64) {
	_ = w.user.Do(func() error {
		return filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error { // files may disappear meanwhile
			if err == nil && e.Type().IsRegular() {
				if st, err := e.Info(); err == nil {
					total += st.Size()
				}
			}
			return nil
		})
	})
	return total
}

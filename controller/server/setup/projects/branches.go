package projects

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/project/lock"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/atomicfile"
)

// Roles and collections may follow a branch. The "branches" of an installation are a text with a
// line "URL BRANCH COMMIT" for each of them. It is part of the spec of a run. A file has those of
// the current installation, and a shared database has them too, so that all servers follow.

const (
	branchesSuffix  = ".branches"
	lsRemoteTimeout = 2 * time.Minute
	maxGitSources   = 500
)

// Branches returns the commits of the installed requirements that follow a branch.
func (m *Manager) Branches(p *Project) string {
	s := m.state(p.Name)
	base, _ := s.requirementsBase(p) // RunEnviron reports the error
	text, _ := s.branches(base)
	return text
}

// WithBranches returns the project with the installation that Branches once described. For "",
// that is the current one.
func (p *Project) WithBranches(branches string) *Project {
	pinned := *p
	pinned.branches = branches
	return &pinned
}

// branches returns the branches of the current installation, and whether they were ever looked up.
func (w *workspace) branches(base string) (text string, known bool) {
	if base == "" {
		return "", false
	}
	var b []byte
	err := w.user.Do(func() (err error) { b, err = readRequirements(base + branchesSuffix); return err })
	return string(b), err == nil
}

// remoteBranches asks the git hosts where the branches are now.
func (w *workspace) remoteBranches(ctx context.Context, p *Project, base string) (string, error) {
	var sources []lock.GitSource
	_ = w.user.Do(func() error {
		for _, name := range p.requirements {
			if !strings.HasSuffix(name, ".txt") {
				sources = append(sources, lock.GitSources(p.Path, name)...)
			}
		}
		return nil
	})
	if len(sources) > maxGitSources {
		return "", fmt.Errorf("more than %d requirements are in git", maxGitSources)
	}
	installed, known := w.branches(base)
	var lines []string
	for i, g := range sources {
		name := userinfo.ReplaceAllString(g.URL, "$1") + " " + g.Version
		fixed := commitForm.MatchString(g.Version) || known && !strings.Contains("\n"+installed, "\n"+name+" ")
		if fixed || slices.Contains(sources[:i], g) {
			continue
		}
		commit, err := w.branchHead(ctx, p, g)
		if known && commit == "" && err == nil {
			err = errors.New("the branch does not exist")
		}
		if err != nil {
			return "", fmt.Errorf("checking %s for new commits: %w", name, err)
		}
		if commit != "" {
			lines = append(lines, name+" "+commit)
		}
	}
	return strings.Join(lines, "\n"), nil
}

// RemoteBranches returns what Branches would after an installation now. It runs no code of p.
func (m *Manager) RemoteBranches(ctx context.Context, p *Project) (string, error) {
	s := m.state(p.Name)
	ctx, cancel := s.whileCurrent(ctx)
	defer cancel()
	base, err := s.requirementsBase(p)
	text := ""
	if base != "" && err == nil {
		text, err = s.remoteBranches(ctx, p, base)
	}
	return text, refError(settings.Ref(p.Ref), err)
}

// branchHead returns the commit of a source, or "" if its version is not a branch.
func (w *workspace) branchHead(ctx context.Context, p *Project, g lock.GitSource) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, lsRemoteTimeout, fmt.Errorf("timed out after %s", lsRemoteTimeout))
	defer cancel()
	ref := g.Version
	if ref != "HEAD" {
		ref = "refs/heads/" + strings.TrimPrefix(ref, "origin/")
	}
	var out string
	err := w.withLogin(func(login bool) (err error) {
		// In "/", the configuration of a repository around the project does not apply, as for a clone.
		out, err = w.download(ctx, p, login, "git", "-C", "/", "ls-remote", "--", g.URL, ref)
		return err
	})
	for line := range strings.Lines(out) {
		if commit, name, _ := strings.Cut(strings.TrimSpace(line), "\t"); name == ref && commitForm.MatchString(commit) {
			return commit, err
		}
	}
	return "", err
}

// setBranches makes an installation the current one, and tells the other servers.
func (w *workspace) setBranches(ctx context.Context, base, text string) error {
	if old, known := w.branches(base); !known || old != text {
		err := w.user.Do(func() error { return atomicfile.Replace(base+branchesSuffix, []byte(text), 0o600) })
		w.Changed()
		if err != nil {
			return err
		}
	}
	if differs, err := w.branchesDiffer(ctx, base, false); !differs || err != nil {
		return err
	}
	defer w.DB.NotifyOthers(topic)
	return w.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetProjectCommit(ctx, w.branchesKey(base), text) })
}

func (w *workspace) branchesKey(base string) string { return w.source + " " + filepath.Base(base) }

// branchesDiffer reports whether a shared database has other branches than this server.
func (w *workspace) branchesDiffer(ctx context.Context, base string, ifStored bool) (bool, error) {
	if base == "" || !w.DB.Shared() {
		return false, nil
	}
	stored, err := w.DB.ProjectCommit(ctx, w.branchesKey(base))
	local, _ := w.branches(base)
	return err == nil && stored != local && (stored != "" || !ifStored), err
}

// behindBranches reports whether another server has installed other commits of the requirements.
// It then schedules a sync, unless a failed one is being retried.
func (s *state) behindBranches(ctx context.Context) (bool, error) {
	if !s.DB.Shared() || s.userErr != nil {
		return false, nil
	}
	base, _ := s.requirementsBase(s.get()) // the sync reports the error
	behind, err := s.branchesDiffer(ctx, base, true)
	s.mu.Lock()
	due := behind && s.retries == 0 && time.Until(s.due) > firstRetry
	s.mu.Unlock()
	if due {
		s.syncAfter(firstRetry)
	}
	return behind, err
}

// errBranchMoved means that an installation may have other commits than those it is named after.
var errBranchMoved = errors.New("a branch of the requirements moved during their installation")

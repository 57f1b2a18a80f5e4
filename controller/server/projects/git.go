package projects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/osuser"
	"volant/controller/server/settings"
	"volant/internal/lazyregexp"
)

// Of a project in git the server has a mirror and, for each commit that it used lately, a
// checkout that is never changed: a run is not disturbed by the next push.
//
// That of a project with a user of its own is in the home of this user, and belongs to it.
//
//	projects/NAME/mirror.git
//	projects/NAME/COMMIT/     a checkout
//	projects/NAME/current     a link to the last one without a mistake in its volant.yml
const (
	mirror  = "mirror.git"
	current = "current"
)

const (
	fetchWithin   = 10 * time.Minute
	keptCheckouts = 5
	maxGitError   = 2000
)

var commitForm = lazyregexp.New(`^[0-9a-f]{40,64}$`)

// repository is what is known of a project's git repository.
type repository struct {
	fetching sync.Mutex
	mistakes []string // of the newest commit, or why it could not be had
	commit   string   // that they are of
}

// Path is the folder that the next run of a project uses; "" where there is none yet.
func (m *Manager) Path(name string) string {
	p := m.Settings.Projects[name]
	if p.Git == "" {
		return p.Path
	}
	var path string
	err := m.accounts[name].Do(func() (err error) {
		path, err = filepath.EvalSymlinks(filepath.Join(m.folder(name), current))
		return err
	})
	if err != nil {
		return ""
	}
	return path
}

// Commit is that of a project in git, "" for a folder.
func (m *Manager) Commit(project string) string {
	if m.Settings.Projects[project].Git == "" {
		return ""
	}
	return filepath.Base(m.Path(project))
}

// Sync looks for new commits of a project in git. A commit whose volant.yml has a mistake
// is not used: the last good one goes on.
func (m *Manager) Sync(ctx context.Context, name string) error {
	p, ok := m.Settings.Projects[name]
	if !ok || p.Git == "" {
		return mistake("The project %s is not in git.", name)
	}
	u := m.accounts[name]
	if u.err != nil {
		return u.err
	}
	repo := m.repository(name)
	repo.fetching.Lock()
	defer repo.fetching.Unlock()
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	before := filepath.Base(m.Path(name))
	shared, sharedErr := m.sharedCommit(ctx, name)
	commit, branch, err := m.checkout(ctx, name, p)
	var mistakes []string
	if err != nil {
		mistakes = []string{err.Error()}
	} else if commit != before {
		if perr := m.prepare(name, commit); perr != nil {
			mistakes = []string{perr.Error()}
		} else {
			err = u.Do(func() (err error) { mistakes, err = m.use(name, commit); return err })
		}
	}
	m.mu.Lock()
	repo.mistakes, repo.commit = mistakes, commit
	delete(m.files, name)
	m.mu.Unlock()
	if m.DB.Shared() { // without the database, followCommits shares the commit later
		before, err = shared, errors.Join(err, sharedErr)
		defer m.Changed()
	}
	if err != nil || len(mistakes) > 0 || commit == before {
		return err
	}
	if moved, err := m.shareCommit(ctx, name, before, commit); !moved || err != nil {
		return err
	}
	if commitForm.MatchString(before) { // the first commit that the server sees is no push
		m.Pushed(ctx, name, branch)
	}
	return nil
}

func (m *Manager) repository(name string) *repository {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.repositories[name] == nil {
		m.repositories[name] = &repository{}
	}
	return m.repositories[name]
}

// checkout brings the newest commit of the project's branch here. Without one in the
// settings it is the branch that the repository calls its own.
func (m *Manager) checkout(ctx context.Context, name string, p settings.Project) (commit, branch string, err error) {
	top, u := m.folder(name), m.accounts[name]
	if err := u.Do(func() error { return os.MkdirAll(top, 0o700) }); err != nil {
		return "", "", err
	}
	git := func(args ...string) (string, error) { return m.git(ctx, name, p, top, args...) }
	remove := func(name string) error { return u.Do(func() error { return os.RemoveAll(filepath.Join(top, name)) }) }
	if !u.Exists(filepath.Join(top, mirror, "HEAD")) {
		if _, err := git("clone", "--quiet", "--mirror", "--", p.Git, mirror); err != nil {
			return "", "", errors.Join(err, remove(mirror))
		}
	} else if _, err := git("-C", mirror, "fetch", "--quiet", "--prune", "--force", "--", p.Git, "+refs/*:refs/*"); err != nil {
		return "", "", err
	}
	branch, newest := p.Branch, "refs/heads/"+p.Branch
	if branch == "" {
		head, err := git("ls-remote", "--symref", "--", p.Git, "HEAD") // ref: refs/heads/main	HEAD
		if err != nil {
			return "", "", err
		}
		newest, _, _ = strings.Cut(strings.TrimPrefix(head, "ref: "), "\t") // a commit, where somebody left a work tree at one
		branch, _ = strings.CutPrefix(newest, "refs/heads/")
	}
	if commit, err = git("-C", mirror, "rev-parse", "--verify", "--quiet", "--end-of-options", newest+"^{commit}"); err != nil {
		return "", "", fmt.Errorf("the repository has no branch %q", branch)
	}
	if !commitForm.MatchString(commit) {
		return "", "", fmt.Errorf("git calls the commit %q", commit)
	}
	if u.Exists(filepath.Join(top, commit)) {
		return commit, branch, nil
	}
	fresh := commit + ".new"
	if err := remove(fresh); err != nil {
		return "", "", err
	}
	for _, args := range [][]string{
		{"clone", "--quiet", "--shared", "--no-checkout", mirror, fresh},
		{"-C", fresh, "config", "remote.origin.url", p.Git}, // submodules may be named relative to it
		{"-C", fresh, "checkout", "--quiet", "--detach", commit},
		{"-C", fresh, "submodule", "--quiet", "update", "--init", "--recursive"},
	} {
		if _, err := git(args...); err != nil {
			return "", "", err
		}
	}
	return commit, branch, u.Do(func() error { return os.Rename(filepath.Join(top, fresh), filepath.Join(top, commit)) })
}

// use makes a checkout the one that runs use, if its volant.yml has no mistake.
func (m *Manager) use(name, commit string) (mistakes []string, err error) {
	top := m.folder(name)
	_, wrong, err := jobs.Read(filepath.Join(top, commit))
	if errors.Is(err, fs.ErrNotExist) {
		return []string{"The commit " + commit[:12] + " has no " + jobs.Name + "."}, nil
	}
	if err != nil {
		return nil, err
	}
	for _, e := range wrong {
		mistakes = append(mistakes, strings.TrimPrefix(jobs.Line(e), filepath.Join(top, commit)+"/"))
	}
	if len(mistakes) > 0 {
		return mistakes, nil
	}
	link := filepath.Join(top, current+".new")
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := errors.Join(os.Symlink(commit, link), os.Rename(link, filepath.Join(top, current))); err != nil {
		return nil, err
	}
	return nil, m.tidy(name, top, commit)
}

// tidy removes checkouts that are old and that no run uses.
func (m *Manager) tidy(name, top, commit string) error {
	entries, err := os.ReadDir(top)
	if err != nil {
		return err
	}
	used := map[string]bool{commit: true}
	for _, dir := range m.InUse() {
		used[filepath.Base(dir)] = true
	}
	type old struct {
		path string
		at   time.Time
	}
	var all []old
	for _, e := range entries {
		if st, err := e.Info(); err == nil && e.IsDir() && commitForm.MatchString(e.Name()) && !used[e.Name()] {
			all = append(all, old{filepath.Join(top, e.Name()), st.ModTime()})
		}
	}
	slices.SortFunc(all, func(a, b old) int { return b.at.Compare(a.at) })
	for _, o := range all[min(keptCheckouts, len(all)):] {
		if time.Since(o.at) > 24*time.Hour { // a run that an earlier server started may still use it
			err = errors.Join(err, os.RemoveAll(o.path))
		}
	}
	return err
}

// git runs git with the project's key or token. ssh closes all open files when it starts, so
// that it opens the key as one of the git that started it.
func (m *Manager) git(ctx context.Context, name string, p settings.Project, dir string, args ...string) (string, error) {
	own := []string{"-c", "protocol.ext.allow=never", "-c", "core.hooksPath=/dev/null", "-c", "advice.detachedHead=false"}
	cmd := exec.CommandContext(ctx, "git", append(own, args...)...)
	cmd.Dir = dir
	u := m.accounts[name].User
	u.Prepare(cmd)
	cmd.Env = append(slices.DeleteFunc(m.Environ(name), func(kv string) bool { return strings.HasPrefix(kv, "LC_ALL=") }),
		"GIT_TERMINAL_PROMPT=0", "GIT_ASKPASS=/bin/false", "SSH_ASKPASS=/bin/false", "LC_ALL=C")
	texts := osuser.Files{User: u}
	ssh := "ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new"
	if p.Key != "" {
		key, err := m.Secret(ctx, name, p.Key)
		if err != nil {
			return "", err
		}
		ssh += " -o IdentitiesOnly=yes -i " + strings.Replace(texts.Add(key+"\n"), "self", "$PPID", 1)
	}
	if p.Token != "" {
		token, err := m.Secret(ctx, name, p.Token)
		if err != nil {
			return "", err
		}
		// The first helper that is named in the environment forgets those of the machine.
		cmd.Env = append(cmd.Env, "GIT_CONFIG_COUNT=2", "GIT_CONFIG_KEY_0=credential.helper", "GIT_CONFIG_VALUE_0=",
			"GIT_CONFIG_KEY_1=credential.helper", "GIT_CONFIG_VALUE_1=!f() { echo username=oauth2; echo password=$(cat "+texts.Add(token)+"); }; f")
	}
	cmd.Env = append(cmd.Env, "GIT_SSH_COMMAND="+ssh)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := texts.Start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		text := strings.TrimSpace(errs.String())
		if len(text) > maxGitError {
			text = text[:maxGitError]
		}
		return "", fmt.Errorf("git: %s (%w)", text, err)
	}
	return strings.TrimSpace(out.String()), nil
}

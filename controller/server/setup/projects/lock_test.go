package projects

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/project/lock"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/locktest"
	"volant/internal/testkit/testwait"
)

func commitLock(t *testing.T, g *gittest.Remote, core string) (commit, digest string) {
	t.Helper()
	digest = locktest.Write(t, g.Dir, core)
	g.Git("add", ".")
	return g.Commit(siteJob), digest
}

func environmentOf(m *Manager, digest string) string {
	return lock.EnvironmentDir(filepath.Join(m.Dir, "projects/infra/environments"), digest)
}

func TestLockReplacesTheSettingsOfTheServer(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	commit, digest := commitLock(t, g, "2.16.14")
	project := settings.Project{Git: gitHost(t, g, "oauth2", func() {}), Branch: "main", Token: "secret"}
	m := newManager(t, infra(t, project, token), "VOLANT_ANSIBLE_CORE=/core", "VOLANT_CORE_BEHAVIOR=2.22", "ANSIBLE_COLLECTIONS_PATH=/c", "ANSIBLE_ROLES_PATH=/r")
	m.Program = locktest.Builder(t)
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, commit, "")
	p, dir := m.Get("infra"), environmentOf(m, digest)
	if login, _ := os.ReadFile(filepath.Join(dir, "login")); !strings.Contains(string(login), token) {
		t.Errorf("expected the build to get the project's token, got %q", login)
	}
	got, err := m.RunEnviron(p)
	if want := []string{"VOLANT_ENVIRONMENTS_DIR=" + filepath.Dir(dir), "VOLANT_LOCKED=true"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q, %v", want, got, err)
	}
	if c, _, err := m.Content(p); err != nil || c != (model.Content{Commit: commit, Lock: digest}) {
		t.Errorf("expected the commit and the lock, got %+v, %v", c, err)
	}
	for setting, want := range map[string]string{"": "2.16", "core_behavior = auto": "2.16", "core_behavior = 2.21": "2.21", "core_behavior = 2.19": ""} {
		must(t, os.WriteFile(filepath.Join(p.Path, "ansible.cfg"), []byte("[volant]\n"+setting+"\n"), 0o600))
		if got, err := m.CoreBehavior(p); err != nil || got != want {
			t.Errorf("%q: expected the behavior %q, got %q, %v", setting, want, got, err)
		}
	}
}

func TestCommitWithAnUnusableLockIsNotUsed(t *testing.T) {
	t.Parallel()
	g, builder := gittest.New(t), locktest.Builder(t)
	good, _ := commitLock(t, g, "2.19.1")
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	m.Program = builder
	must(t, m.Sync(t.Context(), "infra"))
	path, outside := filepath.Join(g.Dir, "volant.lock"), t.TempDir()
	locktest.Write(t, outside, "2.19.1")
	failing := filepath.Join(outside, "volant")
	must(t, os.WriteFile(failing, []byte("#!/bin/sh\necho '[ERROR]: the hash differs' >&2; exit 1\n"), 0o700)) //nolint:gosec // a program
	for cause, change := range map[string]func(){
		"requirements.txt is new": func() { must(t, os.WriteFile(filepath.Join(g.Dir, "requirements.txt"), []byte("a"), 0o600)) },
		"volant.lock:1:":          func() { must(t, os.WriteFile(path, []byte("<<<<<<< ours\n"), 0o600)) },
		"outside the project":     func() { must(t, os.Remove(path), os.Symlink(filepath.Join(outside, "volant.lock"), path)) },
		"the hash differs":        func() { locktest.Write(t, g.Dir, "2.19.2"); m.Program = failing },
	} {
		g.Git("reset", "-q", "--hard", good)
		change()
		g.Git("add", ".")
		bad := g.Commit(siteJob)
		must(t, m.Sync(t.Context(), "infra"))
		expect(t, m, good, "requirements")
		if failures, _ := m.Failures(t.Context()); failures[0].Commit != bad || !strings.Contains(failures[0].Message, cause) {
			t.Errorf("expected %q for the commit %s, got %+v", cause, bad, failures)
		}
		if _, err := m.RunEnviron(m.Get("infra")); err != nil {
			t.Errorf("%s: expected the last good commit to run, got %v", cause, err)
		}
		m.Program = builder
	}
}

func TestDirectoryWithAStaleLockOnlyUndoes(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	_, digest := commitLock(t, g, "2.19.1")
	m := newManager(t, infra(t, settings.Project{Path: g.Dir}, ""))
	m.Program = locktest.Builder(t)
	run(t, m)
	spec := model.RunSpec{Content: model.Content{Lock: digest}}
	_, err := m.SpecEnviron(t.Context(), spec, m.Get("infra"))
	must(t, err)
	if _, err := m.SpecEnviron(t.Context(), model.RunSpec{}, m.Get("infra")); err == nil {
		t.Error("expected a spec without the lock to be refused")
	}
	must(t, os.WriteFile(filepath.Join(g.Dir, "requirements.txt"), []byte("a"), 0o600))
	if _, err := m.SpecEnviron(t.Context(), spec, m.Get("infra")); !strings.Contains(model.Refusal(err), "out of date") {
		t.Errorf("expected a run to be refused, got %v", err)
	}
	spec.Options.Undo = &model.Undo{}
	if environ, err := m.SpecEnviron(t.Context(), spec, m.Get("infra")); err != nil || len(environ) != 2 {
		t.Errorf("expected an undo to get the variables of the lock, got %q, %v", environ, err)
	}
	testwait.Until(t, "the failure", func() bool { return kinds(t, m) == "requirements" })
}

func TestEnvironmentOfAnEarlierCommitIsBuiltInTheBackground(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	first, digest := commitLock(t, g, "2.19.1")
	commitLock(t, g, "2.19.2")
	m := newManager(t, infra(t, settings.Project{Git: gitHost(t, g, "oauth2", func() {}), Branch: "main", Token: "secret"}, token))
	m.Program = locktest.Builder(t)
	must(t, m.Sync(t.Context(), "infra"), m.Restore(t.Context(), m.Get("infra"), first))
	p, err := m.At(m.Get("infra"), first)
	must(t, err)
	content := model.Content{Commit: first, Lock: digest}
	if m.Ready(p, time.Now()) || !m.Provides(p, content) || lock.Installed(environmentOf(m, digest)) {
		t.Fatal("expected a run to be possible, and to wait for a build that has not started")
	}
	if m.Provides(p, model.Content{Commit: first}) {
		t.Error("expected a run that ignored the lock not to be repeatable")
	}
	run(t, m)
	_, err = m.SpecEnviron(t.Context(), model.RunSpec{Content: content}, p)
	if login, _ := os.ReadFile(filepath.Join(environmentOf(m, digest), "login")); err != nil || !strings.Contains(string(login), token) {
		t.Errorf("expected a build with the project's token, got %q, %v", login, err)
	}
}

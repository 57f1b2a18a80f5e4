package projects

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

// reload replaces the settings of the project infra; nil removes it.
func reload(m *Manager, p *settings.Project) {
	next := settings.Defaults()
	if p != nil {
		next.Projects = map[string]settings.Project{"infra": *p}
	}
	m.Settings.Replace(next)
	m.Reload()
}

func notePushes(m *Manager) *[]string {
	var refs []string
	m.Pushed = func(ctx context.Context, _, ref string, record func(*store.Tx) error) error {
		refs = append(refs, ref)
		return m.DB.Update(ctx, record)
	}
	return &refs
}

func TestRefFollowsMovedTag(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	first := g.Commit(siteJob)
	g.Git("tag", "-a", "-m", "release", "stable")
	second := g.Commit(siteJob + "# 2\n")
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Ref: "stable"}, ""))
	pushes := notePushes(m)
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, first, "")
	if p := m.Get("infra"); p.Ref != "stable" || p.Subject != "a change" || p.Author != "ana" {
		t.Errorf("expected the ref, subject and author, got %+v", p)
	}
	g.Git("tag", "-f", "stable")
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, second, "")

	g.Git("branch", "stable", first)
	if err := m.Sync(t.Context(), "infra"); err == nil || !strings.Contains(err.Error(), "a branch and a tag") {
		t.Errorf("expected an ambiguous ref to fail, got %v", err)
	}
	expect(t, m, second, "fetch")

	reload(m, &settings.Project{Git: g.Dir, Ref: "refs/heads/stable"})
	if p := m.Get("infra"); p.Commit != "" {
		t.Errorf("expected no commit of the previous ref, got %s", p.Commit)
	}
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, first, "")
	if !slices.Equal(*pushes, []string{"stable"}) {
		t.Errorf("expected only the moved tag to be a push, got %q", *pushes)
	}

	reload(m, &settings.Project{Git: g.Dir})
	must(t, m.Sync(t.Context(), "infra"))
	if p := New(m.Config).Get("infra"); p.Ref != "main" || p.Commit != second {
		t.Errorf("expected the default branch to be known after a restart, got %+v", p)
	}
}

func TestDirectoryStaysInsideTheCheckout(t *testing.T) {
	t.Parallel()
	g, outside := gittest.New(t), gittest.New(t)
	outside.Commit(siteJob)
	g.Commit(siteJob)
	must(t, os.Mkdir(filepath.Join(g.Dir, "deploy"), 0o700), os.Symlink("deploy", filepath.Join(g.Dir, "link")), os.Symlink(outside.Dir, filepath.Join(g.Dir, "out")))
	g.Git("mv", "volant.yml", "site.yml", "deploy")
	g.Git("add", ".")
	g.Git("commit", "-q", "-m", "move")
	m := newManager(t, settings.Defaults())
	for dir, want := range map[settings.Subdirectory]string{"deploy": "", "link": "", "out": "commit", "missing": "commit"} {
		reload(m, &settings.Project{Git: g.Dir, Ref: "main", Directory: dir})
		must(t, m.Sync(t.Context(), "infra"))
		if p, got := m.Get("infra"), kinds(t, m); got != want || m.HasJob("infra/site") != (want == "") || want == "" && filepath.Base(p.Path) != string(dir) {
			t.Errorf("%s: expected the failures %q, got %q and %+v", dir, want, got, p)
		}
	}
}

func TestReloadStartsAndEndsLoops(t *testing.T) {
	t.Parallel()
	a, b := gittest.New(t), gittest.New(t)
	m := newManager(t, settings.Defaults())
	run(t, m)
	for i, g := range []*gittest.Remote{a, b} {
		commit := g.Commit(siteJob + strings.Repeat("#", i))
		reload(m, &settings.Project{Git: g.Dir})
		testwait.Until(t, "the commit of the repository", func() bool { return m.Commit("infra") == commit })
	}
	s := m.state("infra")
	reload(m, nil)
	<-s.retired
	if len(m.List()) > 0 || m.HasJob("infra/site") {
		t.Error("expected the project to be gone")
	}
}

func TestPrepareRefOnAnotherServer(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	g.Commit(siteJob)
	g.Git("checkout", "-q", "-b", "release/1")
	must(t, os.WriteFile(filepath.Join(g.Dir, "requirements.txt"), []byte("a"), 0o600))
	g.Git("add", ".")
	pinned := g.Commit("jobs: [")
	g.Commit("moved on")
	g.Git("checkout", "-q", "-b", "private")
	private := g.Commit("not allowed")
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main", LaunchRefs: []settings.RefPattern{"release/*"}}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	s, base := m.state("infra"), m.Get("infra")
	prepare := func(commit string) (*Project, error) {
		q := &model.Request{RunSpec: model.RunSpec{Content: model.Content{Commit: commit}, Options: model.Options{Ref: "release/1"}}}
		if p, err := m.PrepareRef(base, q); p != nil || err != nil {
			t.Fatalf("expected the request to wait, got %v, %v", p, err)
		}
		defer s.prepareRefs(t.Context()) // it forgets the request, which is not stored
		return s.prepareRef(t.Context(), s.launches[0])
	}
	if _, err := prepare(private); err == nil || !strings.Contains(err.Error(), "does not contain") {
		t.Errorf("expected a commit outside the ref to be refused, got %v", err)
	}
	if _, err := prepare(pinned); err == nil || !strings.Contains(err.Error(), "requirements.txt") {
		t.Errorf("expected the installation to fail, got %v", err)
	}
	m.Program = "/bin/true"
	p, err := prepare(pinned)
	must(t, err)
	if _, err := m.RunEnviron(p); err != nil || p.Commit != pinned || len(p.Jobs) != 1 {
		t.Errorf("expected the pinned commit with its requirements and the configured jobs, got %+v, %v", p, err)
	}
	if _, err := m.At(base, pinned); err == nil {
		t.Error("expected the commit to be unavailable without its ref")
	}
	old := time.Now().Add(-2 * keepLaunched)
	must(t, os.Chtimes(p.Path, old, old))
	s.prepareRefs(t.Context())
	if s.user.Exists(p.Path) || len(s.launches) > 0 {
		t.Error("expected the unused checkout to be removed")
	}
}

package projects

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

const siteJob = "jobs:\n  site: {playbook: site.yml, notify: ops}\n"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// infra returns settings with the project infra, which may use the secret "secret".
func infra(t *testing.T, p settings.Project, secret string) *settings.Settings {
	t.Helper()
	file := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(file, []byte(secret+"\n"), 0o600))
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": p}
	set.Secrets = map[string]settings.Secret{"secret": {File: file, Projects: []string{"infra"}}}
	return set
}

// newManager returns the projects of a server whose user has an empty home directory.
func newManager(t *testing.T, set *settings.Settings, environ ...string) *Manager {
	t.Helper()
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	environ = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}, environ...)
	return New(Config{Dir: dir, Program: "/bin/false", DB: db, Settings: set, Log: slog.New(slog.DiscardHandler), Env: environ})
}

// restored returns a server with the database of m and no checkouts.
func restored(t *testing.T, m *Manager) *Manager {
	t.Helper()
	c := m.Config
	c.Dir = t.TempDir()
	return New(c)
}

func run(t *testing.T, m *Manager) {
	t.Helper()
	var wg sync.WaitGroup
	wg.Go(func() { _ = m.Run(t.Context()) }) // it returns nil
	t.Cleanup(wg.Wait)
}

// kinds returns the kinds of the current failures, separated by spaces.
func kinds(t *testing.T, m *Manager) string {
	t.Helper()
	failures, err := m.Failures(t.Context())
	must(t, err)
	var out []string
	for _, f := range failures {
		out = append(out, string(f.Kind))
	}
	return strings.Join(out, " ")
}

func expect(t *testing.T, m *Manager, commit, failures string) {
	t.Helper()
	if p, got := m.Get("infra"), kinds(t, m); p.Commit != commit || got != failures || !m.HasJob("infra/site") {
		t.Fatalf("expected the job site at %q with failures %q, got failures %q and %+v", commit, failures, got, p)
	}
}

func TestLastGoodCommitSurvivesRestartAndRestore(t *testing.T) {
	g := gittest.New(t)
	good := g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: "file://" + g.Dir, Branch: "main"}, ""))
	var log strings.Builder
	m.Log = slog.New(slog.NewTextHandler(&log, nil))
	if _, err := m.Job("infra", "site"); !errors.As(err, new(NotReadyError)) {
		t.Errorf("expected a NotReadyError before the first fetch, got %v", err)
	}
	must(t, m.Sync(t.Context(), "infra"))
	g.Git("checkout", "-q", "--orphan", "rewritten") // the good commit ends up on no branch
	g.Commit("jobs: [")
	g.Git("branch", "-M", "main")
	must(t, m.Sync(t.Context(), "infra"), m.Sync(t.Context(), "infra"))
	expect(t, m, good, "commit")
	if n := strings.Count(log.String(), "volant.yml:"); n != 1 {
		t.Errorf("expected the error once in the log, got:\n%s", &log)
	}
	expect(t, New(m.Config), good, "commit")

	m = restored(t, m)
	pushes := 0
	m.Pushed = func(ctx context.Context, _, _ string, record func(*store.Tx) error) error {
		if pushes++; pushes == 1 {
			return errors.New("disk full")
		}
		return m.DB.Update(ctx, record)
	}
	if got := m.Notify("infra", ""); !slices.Equal(got, []string{"ops"}) {
		t.Errorf("expected the target ops before the first fetch, got %q", got)
	}
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, good, "commit")
	fixed := g.Commit(siteJob)
	if err := m.Sync(t.Context(), "infra"); err == nil {
		t.Error("expected the error of the hook")
	}
	expect(t, m, good, "commit")
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, fixed, "")
	if pushes != 2 {
		t.Errorf("expected one push and its retry, got %d calls", pushes)
	}
}

func TestFailedFetchIsRetriedAndPollFindsCommits(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	first := g.Commit(siteJob)
	link := filepath.Join(t.TempDir(), "link")
	retrying := newManager(t, infra(t, settings.Project{Git: link, Branch: "main"}, ""))
	run(t, retrying)
	testwait.Until(t, "the fetch to fail", func() bool { return kinds(t, retrying) == "fetch" })
	must(t, os.Symlink(g.Dir, link))
	testwait.Until(t, "the retry to succeed", func() bool { return kinds(t, retrying) == "" })
	expect(t, retrying, first, "")

	polling := newManager(t, infra(t, settings.Project{Git: link, Branch: "main", Poll: settings.Duration(time.Second)}, ""))
	run(t, polling)
	testwait.Until(t, "the first fetch", func() bool { return polling.Commit("infra") == first })
	second := g.Commit(siteJob + "# changed\n")
	testwait.Until(t, "the poll", func() bool { return polling.Commit("infra") == second })
}

func TestRequirementsOfCommits(t *testing.T) {
	g := gittest.New(t)
	commit := func(requirements string) string {
		must(t, os.WriteFile(filepath.Join(g.Dir, "requirements.txt"), []byte(requirements), 0o600))
		g.Git("add", ".")
		return g.Commit(siteJob)
	}
	first := commit("a")
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, first, "requirements") // the jobs of the first commit do not wait for the installation
	if _, err := m.RunEnviron(m.Get("infra")); err == nil || !m.Ready(m.Get("infra"), time.Time{}) {
		t.Errorf("expected a run to fail at once, got %v", err)
	}
	m.Program = "/bin/true"
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, first, "")
	m.Program = "/bin/false"
	second := commit("b")
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, first, "requirements")
	m.Program = "/bin/true"
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, second, "")
}

func TestBrokenDirectoryKeepsItsJobsAcrossRestart(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	write("site.yml", "- hosts: all\n")
	write("volant.yml", siteJob)
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
	expect(t, m, "", "")
	write("volant.yml", "jobs: [")
	expect(t, m, "", "configuration")
	m = New(m.Config)
	expect(t, m, "", "configuration")
	write("volant.yml", siteJob)
	expect(t, m, "", "")
	must(t, os.Remove(filepath.Join(dir, "site.yml")))
	m.Now = func() time.Time { return time.Now().Add(time.Hour) }
	expect(t, m, "", "configuration")
	expect(t, New(m.Config), "", "configuration")
}

func TestServerKeepsTheCommitThatAnotherStoredFirst(t *testing.T) {
	g := gittest.New(t)
	g.Commit(siteJob)
	a := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	b := restored(t, a)
	must(t, a.Sync(t.Context(), "infra"), b.Sync(t.Context(), "infra"))
	pushed := g.Commit(siteJob + "# changed\n")
	b.Pushed = func(ctx context.Context, _, _ string, record func(*store.Tx) error) error {
		must(t, a.Sync(ctx, "infra"))
		return b.DB.Update(ctx, record)
	}
	must(t, b.Sync(t.Context(), "infra"))
	expect(t, b, pushed, "")
}

func TestServersShareFailures(t *testing.T) {
	t.Setenv("VOLANT_TEST_POSTGRES", "1")
	g := gittest.New(t)
	good := g.Commit(siteJob)
	a := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	b := restored(t, a)
	a.Server, b.Server = "a", "b"
	storetest.Exec(t, a.DB, `INSERT INTO servers (id, name, location, release, key_id, slots, started, seen, lease)
		VALUES ('a', '', '', '', '', 1, 0, 0, 1), ('b', '', '', '', '', 1, 0, 0, 1)`)
	must(t, a.Sync(t.Context(), "infra"))
	g.Commit("jobs: [")
	must(t, b.Sync(t.Context(), "infra"))
	expect(t, a, good, "commit")
	expect(t, b, good, "commit")
	fixed := g.Commit(siteJob)
	must(t, a.Sync(t.Context(), "infra"))
	expect(t, b, good, "")

	b.states["infra"].Git = filepath.Join(g.Dir, "missing")
	if err := b.Sync(t.Context(), "infra"); err == nil {
		t.Error("expected the fetch to fail")
	}
	must(t, a.Sync(t.Context(), "infra"))
	expect(t, a, fixed, "fetch")
	storetest.Exec(t, a.DB, "UPDATE servers SET expired = lease WHERE id = 'b'")
	must(t, a.Sync(t.Context(), "infra"))
	expect(t, a, fixed, "")
}

func TestOnlyAProjectWithoutAnEarlierValidFileWasNeverValid(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	write("site.yml", "- hosts: all\n")
	write("volant.yml", "jobs: [")
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
	if never, err := m.NeverValid(t.Context(), "infra"); !never || err != nil {
		t.Errorf("expected a project that was never valid, got %t, %v", never, err)
	}

	write("volant.yml", siteJob)
	expect(t, m, "", "")
	write("volant.yml", "jobs: [")
	if never, err := New(m.Config).NeverValid(t.Context(), "infra"); never || err != nil {
		t.Errorf("expected the earlier file to count after a restart, got %t, %v", never, err)
	}
}

package runner

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/history"
	"volant/controller/server/live"
	"volant/controller/server/projects"
	"volant/controller/server/projects/gittest"
	"volant/controller/server/settings"
	"volant/controller/server/store"
	"volant/controller/server/store/storetest"
)

// newProjects returns the projects of a server whose user has an empty home directory.
func newProjects(t *testing.T, dir string, db *store.DB, h *history.History, set *settings.Settings) *projects.Manager {
	return projects.New(projects.Config{
		Dir: dir, Program: "/bin/false", DB: db, Records: h.Records(), Settings: set, Log: slog.New(slog.DiscardHandler), Changed: h.Changes.Add,
		Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()},
	})
}

func newRunner(t *testing.T, set *settings.Settings) *Runner {
	t.Helper()
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	log := slog.New(slog.DiscardHandler)
	people, err := auth.New(db, log, auth.Options{})
	if err != nil {
		t.Fatal(err)
	}
	h := history.New(db, record.Dir(filepath.Join(dir, "records")))
	var member *cluster.Member
	if storetest.OnPostgres() {
		member = join(t, db, dir, set)
	}
	return New(Config{Dir: dir, Program: "/bin/false", DB: db, Cluster: member, History: h, Live: live.New(h, log), Access: people, Settings: set, Log: log, Projects: newProjects(t, dir, db, h, set), Now: time.Now})
}

// TestGit follows a repository: a broken commit keeps the last good one, and a push runs
// jobs, once for several.
func TestGit(t *testing.T) {
	g := gittest.New(t)
	good := g.Commit("jobs:\n  site: {playbook: site.yml, push: main}\n")
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir, Branch: "main"}}
	r := newRunner(t, set)
	fetch := func() *projects.Project {
		t.Helper()
		if err := r.Projects.Sync(t.Context(), "infra"); err != nil {
			t.Fatal(err)
		}
		return r.Projects.List()[0]
	}
	if p := fetch(); len(p.Jobs) != 1 || p.Commit != good || len(p.Errors) > 0 {
		t.Fatalf("the first commit: %+v", p)
	}
	g.Commit("jobs:\n  site: {playbook: gone.yml, push: main}\n")
	if p := fetch(); len(p.Jobs) != 1 || p.Commit != good || len(p.Errors) != 1 || !strings.HasPrefix(p.Errors[0], "volant.yml:2:20: ") {
		t.Errorf("a broken commit: %+v", p)
	}
	if open, err := r.Open(t.Context()); err != nil || len(open) > 0 {
		t.Errorf("a broken commit runs %v, %v", open, err)
	}
	for range 2 {
		newest := g.Commit("jobs:\n  site: {playbook: site.yml, push: main}\n  other: {playbook: site.yml}\n# " + time.Now().String())
		if p := fetch(); len(p.Jobs) != 2 || p.Commit != newest || len(p.Errors) > 0 {
			t.Errorf("a good commit: %+v", p)
		}
	}
	open, err := r.Open(t.Context())
	if err != nil || len(open) != 1 || open[0].Job != "site" || open[0].Who != "push" {
		t.Errorf("after two pushes: %v, %v", open, err)
	}
}

// TestApprovedCommit: who agreed to one commit has not agreed to the next.
func TestApprovedCommit(t *testing.T) {
	g := gittest.New(t)
	const job = "jobs:\n  site: {playbook: site.yml, approve: leads}\n"
	g.Commit(job)
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir}}
	set.Groups = map[string][]string{"leads": {"ben"}}
	r := newRunner(t, set)
	as := func(name string) context.Context {
		return auth.With(t.Context(), &auth.Person{Name: name, Role: auth.Operator})
	}
	ask := func() int64 {
		t.Helper()
		if err := r.Projects.Sync(t.Context(), "infra"); err != nil {
			t.Fatal(err)
		}
		q, err := r.Ask(as("ana"), "infra", "site", Options{}, "")
		if err != nil {
			t.Fatal(err)
		}
		return q.ID
	}
	first := ask()
	g.Commit(job + "# changed\n")
	second := ask()
	if err := r.Approve(as("ben"), first); err == nil || !strings.Contains(err.Error(), "has changed") {
		t.Errorf("a commit that is not the one that was asked for: %v", err)
	}
	if err := r.Approve(as("ben"), second); err != nil {
		t.Errorf("the present commit: %v", err)
	}
}

// TestCommitAfterApprovalPreventsStart: an approval is for one commit, also while the run is queued.
func TestCommitAfterApprovalPreventsStart(t *testing.T) {
	g := gittest.New(t)
	const job = "jobs:\n  site: {playbook: site.yml, approve: leads}\n"
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir}}
	set.Groups = map[string][]string{"leads": {"ben"}}
	r := newRunner(t, set)
	push := func(text string) {
		t.Helper()
		g.Commit(text)
		if err := r.Projects.Sync(t.Context(), "infra"); err != nil {
			t.Fatal(err)
		}
	}
	push(job)
	q := ask(auth.With(t.Context(), &auth.Person{Name: "ana", Role: auth.Operator}), t, r, Options{})
	if err := r.Approve(auth.With(t.Context(), &auth.Person{Name: "ben", Role: auth.Operator}), q.ID); err != nil {
		t.Fatal(err)
	}
	push(job + "# changed\n")
	steps(t, r)
	if got := r.stateOf(t, q.ID); got.State != Broken || !strings.Contains(got.Error, "project has changed") {
		t.Errorf("expected the run not to start because the project changed, got state %s, error %q", got.State, got.Error)
	}
}

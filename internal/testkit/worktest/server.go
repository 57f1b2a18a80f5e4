package worktest

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/internal/fileid"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
)

// Must ends the test if any error is not nil.
func Must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// join makes a server a member of the cluster on a PostgreSQL database until the test ends.
func join(t *testing.T, db *store.DB, dir string, set *settings.Settings) *cluster.Member {
	t.Helper()
	sealer, err := cluster.NewSealer([]byte("key"))
	m := cluster.New(cluster.Config{DB: db, Dir: dir, Slots: set.RunsAtOnce, Sealer: sealer, Log: slog.New(slog.DiscardHandler)})
	Must(t, err, m.Join(t.Context()))
	t.Cleanup(func() { Must(t, m.Close()) })
	return m
}

// OnDatabase returns a server whose program fails at once. ana and ben are operators, and carla is
// an administrator.
func OnDatabase(t *testing.T, db *store.DB, set *settings.Settings) *Server {
	t.Helper()
	e := new(Server)
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	storetest.Exec(t, db, `INSERT INTO people (name, role, password, made) VALUES ('ana', 'operator', '', 0), ('ben', 'operator', '', 0), ('carla', 'administrator', '', 0)
		ON CONFLICT DO NOTHING`)
	access, err := auth.New(db, log, auth.Options{})
	Must(t, err)
	member := cluster.New(cluster.Config{DB: db})
	if db.Shared() {
		member = join(t, db, dir, set)
	}
	h := runindex.New(db, record.Dir(filepath.Join(dir, "records")))
	manager := projects.New(projects.Config{
		Dir: dir, Program: "/bin/false", DB: db, Records: h.Records(), Settings: set, Log: log, Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()},
		Pushed: func(ctx context.Context, project, branch string, record func(*store.Tx) error) error {
			return e.Requests.SubmitPush(ctx, project, branch, record)
		},
	})
	e.Services, err = dispatch.NewServices(&core.Env{
		Dir: dir, Program: "/bin/false", DB: db, Cluster: member, History: h, Live: live.New(h, log), Access: access, Settings: set, Log: log, Projects: manager, Now: time.Now,
	})
	Must(t, err)
	return e
}

// Pair returns two servers on one PostgreSQL database.
func Pair(t *testing.T, set *settings.Settings) (a, b *Server) {
	t.Helper()
	url := storetest.MigratedURL(t)
	return OnDatabase(t, storetest.Connect(t, url), set), OnDatabase(t, storetest.Connect(t, url), set)
}

// New returns a server with the project infra and the group leads, the context of ana, and a clock
// that the test sets.
func New(t *testing.T, infra settings.Project) (_ *Server, ana context.Context, now *time.Time) {
	t.Helper()
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": infra}
	set.Secrets = map[string]settings.Secret{"db": {File: filepath.Join(infra.Path, "secret"), Projects: []string{"infra"}}}
	set.Groups = map[string][]string{"leads": {"ben"}}
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	Must(t, err)
	t.Cleanup(func() { Must(t, db.Close()) })
	e := OnDatabase(t, db, set)
	at := time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC) // a Saturday
	e.Now = func() time.Time { return at }
	e.Projects.Now = e.Now
	return e, As(t, "ana"), &at
}

// InDirectory is New for a directory project.
func InDirectory(t *testing.T, volantYML string) (_ *Server, ana context.Context, now *time.Time) {
	t.Helper()
	e, ana, now := New(t, settings.Project{Path: t.TempDir()})
	for name, text := range map[string]string{"volant.yml": volantYML, "site.yml": "- hosts: all\n", "secret": "{{ hunter22 }}\n"} {
		e.Write(t, name, text)
	}
	return e, ana, now
}

// InGit is New for a git project. push commits a job site with other keys.
func InGit(t *testing.T, keys string) (_ *Server, ana context.Context, now *time.Time, push func(keys string) (commit string)) {
	t.Helper()
	g := gittest.New(t)
	e, ana, now := New(t, settings.Project{Git: g.Dir, Branch: "main"})
	history := ""
	push = func(keys string) string {
		t.Helper()
		history += "#\n"
		commit := g.Commit("jobs:\n  site: {playbook: site.yml, " + keys + "}\n" + history)
		Must(t, e.Projects.Sync(ana, "infra"))
		return commit
	}
	push(keys)
	return e, ana, now, push
}

// SiteJob returns a volant.yml whose only job, site, has these keys.
func SiteJob(keys string) string { return "jobs:\n  site: {playbook: site.yml, " + keys + "}\n" }

// Edit writes a file of the project with a later timestamp than any earlier write. The file system
// does not follow the simulated clock, so the server could otherwise miss the change.
func (e *Server) Edit(t *testing.T, name, text string) {
	t.Helper()
	first := e.Write(t, name, text)
	for last := first; last.Ctime == first.Ctime; {
		last = e.Write(t, name, text)
	}
}

// Write writes a file of the project.
func (e *Server) Write(t *testing.T, name, text string) fileid.ID {
	t.Helper()
	path := filepath.Join(e.Settings.Projects["infra"].Path, name)
	Must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
	return fileid.Stat(path)
}

// As returns the context of a user.
func As(t *testing.T, name string) context.Context {
	u := &model.User{Name: name, Role: model.Operator}
	if name == "carla" {
		u.Role = model.Administrator
	}
	return auth.With(t.Context(), u)
}

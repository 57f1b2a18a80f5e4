package dispatch

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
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
	"volant/controller/server/work/executor"
	"volant/controller/server/work/live"
	"volant/internal/fileid"
	"volant/internal/testkit/storetest"
)

func must(t *testing.T, errs ...error) {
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
	must(t, err, m.Join(t.Context()))
	t.Cleanup(func() { must(t, m.Close()) })
	return m
}

// onDatabase returns an executor whose program fails at once. ana and ben are operators, and carla
// is an administrator.
func onDatabase(t *testing.T, db *store.DB, set *settings.Settings) (e *Services) {
	t.Helper()
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	storetest.Exec(t, db, `INSERT INTO people (name, role, password, made) VALUES ('ana', 'operator', '', 0), ('ben', 'operator', '', 0), ('carla', 'administrator', '', 0)
		ON CONFLICT DO NOTHING`)
	access, err := auth.New(db, log, auth.Options{})
	must(t, err)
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
	e, err = NewServices(&core.Env{
		Dir: dir, Program: "/bin/false", DB: db, Cluster: member, History: h, Live: live.New(h, log), Access: access, Settings: set, Log: log, Projects: manager, Now: time.Now,
	})
	must(t, err)
	return e
}

// newExecutor returns an executor with the project infra, the group leads, and a clock that the test sets.
func newExecutor(t *testing.T, infra settings.Project) (_ *Services, ana context.Context, now *time.Time) {
	t.Helper()
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": infra}
	set.Secrets = map[string]settings.Secret{"db": {File: filepath.Join(infra.Path, "secret"), Projects: []string{"infra"}}}
	set.Groups = map[string][]string{"leads": {"ben"}}
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	e := onDatabase(t, db, set)
	at := time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC) // a Saturday
	e.Now = func() time.Time { return at }
	e.Projects.Now = e.Now
	return e, as(t, "ana"), &at
}

// inDirectory is newExecutor for a directory project.
func inDirectory(t *testing.T, volantYML string) (_ *Services, ana context.Context, now *time.Time) {
	t.Helper()
	e, ana, now := newExecutor(t, settings.Project{Path: t.TempDir()})
	for name, text := range map[string]string{"volant.yml": volantYML, "site.yml": "- hosts: all\n", "secret": "{{ hunter22 }}\n"} {
		e.write(t, name, text)
	}
	return e, ana, now
}

// edit writes a file of the project with a later timestamp than any earlier write. The file system
// does not follow the simulated clock, so the server could otherwise miss the change.
func (e *Services) edit(t *testing.T, name, text string) {
	t.Helper()
	first := e.write(t, name, text)
	for last := first; last.Ctime == first.Ctime; {
		last = e.write(t, name, text)
	}
}

func (e *Services) write(t *testing.T, name, text string) fileid.ID {
	t.Helper()
	path := filepath.Join(e.Settings.Projects["infra"].Path, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
	return fileid.Stat(path)
}

func as(t *testing.T, name string) context.Context {
	u := &model.User{Name: name, Role: model.Operator}
	if name == "carla" {
		u.Role = model.Administrator
	}
	return auth.With(t.Context(), u)
}

func (e *Services) stateOf(t *testing.T, id int64) *model.Request {
	t.Helper()
	q, err := e.Requests.Request(t.Context(), id)
	must(t, err)
	return q
}

// expect checks the state of a request and a part of its error.
func (e *Services) expect(t *testing.T, id int64, state model.RequestState, text string) *model.Request {
	t.Helper()
	q := e.stateOf(t, id)
	if q.State != state || !strings.Contains(q.Error, text) {
		t.Errorf("request %d: got %s, %q; want %s, %q", id, q.State, q.Error, state, text)
	}
	return q
}

func ask(ctx context.Context, t *testing.T, e *Services, o model.Options) *model.Request {
	t.Helper()
	q, err := e.Requests.Submit(ctx, "infra", "site", o, "")
	must(t, err)
	return q
}

func steps(t *testing.T, e *Services) {
	t.Helper()
	_, rolloutsErr := e.Rollouts.Pass(t.Context())
	_, holdsErr := e.Holds.Pass(t.Context())
	must(t, rolloutsErr, holdsErr, e.Queue.settle(t.Context()))
}

// settle makes passes until one leaves no task in progress. Tasks that await a retry get it at once.
func (dq *Queue) settle(ctx context.Context) error {
	for _, t := range dq.tasks {
		t.retry = time.Time{}
	}
	for {
		if err := dq.postponeExits(ctx); err != nil {
			return err
		}
		_, err := dq.pass(ctx)
		if !dq.awaitTasks() {
			return err
		}
	}
}

// postponeExits gives tests on PostgreSQL, which run in real time, as long as they need to write
// the record of a process that has exited.
func (dq *Queue) postponeExits(ctx context.Context) error {
	if !dq.DB.Shared() {
		return nil
	}

	running, err := dq.DB.RunningRequests(ctx)
	for _, q := range running {
		if !dq.Executor.Processes.Get(q).Exited.IsZero() {
			dq.Executor.Processes.Update(q, func(p *executor.Process) { p.Exited = time.Now() })
		}
	}
	return err
}

// awaitTasks waits for the tasks in progress, and reports whether there were any.
func (dq *Queue) awaitTasks() (some bool) {
	for _, t := range dq.tasks {
		<-t.done
		some = some || !t.ended
	}
	return some
}

// start prepares and launches a request, whatever it would have to wait for.
func (dq *Queue) start(ctx context.Context, q *model.Request, running []*model.Request) error {
	run, err := dq.prepare(ctx, q, nil)
	if run == nil || err != nil {
		return err
	}
	return dq.launch(ctx, run, running)
}

// advancePlans advances only the plans of some requests.
func (dq *Queue) advancePlans(ctx context.Context, open []*model.Request) (err error) {
	dq.tasks.collect()
	for _, q := range open {
		err = errors.Join(err, core.ForRequest(q, func() error { return dq.advancePlan(ctx, q, open) }))
		dq.awaitTasks()
	}
	dq.tasks.collect()
	for _, t := range dq.tasks {
		err = errors.Join(err, t.failure)
	}
	return err
}

// claims claims a request without starting its process.
func (e *Services) claims(t *testing.T, id int64) bool {
	t.Helper()
	q := e.stateOf(t, id)
	_, err := e.Queue.claim(t.Context(), q, q.RunSpec, nil)
	must(t, core.Ignore(err, store.ErrRequestChanged))
	return err == nil
}

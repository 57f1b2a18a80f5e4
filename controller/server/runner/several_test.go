package runner

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/history"
	"volant/controller/server/live"
	"volant/controller/server/projects/gittest"
	"volant/controller/server/settings"
	"volant/controller/server/store"
	"volant/controller/server/store/storetest"
	"volant/internal/testwait"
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

// pair are two servers on one PostgreSQL database.
func pair(t *testing.T, set *settings.Settings) (a, b *Runner) {
	t.Helper()
	url, log := storetest.URL(t), slog.New(slog.DiscardHandler)
	one := func() *Runner {
		dir, db := t.TempDir(), storetest.Connect(t, url)
		people, err := auth.New(db, log, auth.Options{})
		must(t, err)
		m := join(t, db, dir, set)
		h := history.New(db, record.Dir(filepath.Join(dir, "records")))
		return New(Config{Dir: dir, Program: "/bin/false", DB: db, Cluster: m, History: h, Live: live.New(h, log), Access: people, Settings: set, Log: log, Projects: newProjects(t, dir, db, h, set)})
	}
	return one(), one()
}

func (r *Runner) claims(t *testing.T, id int64) bool {
	t.Helper()
	ok, err := r.begins(t.Context(), r.stateOf(t, id))
	must(t, err)
	return ok
}

// TestClaimRace: of two servers that both saw nothing run, only one starts a run.
func TestClaimRace(t *testing.T) {
	single, ana, _ := queue(t, "jobs:\n  site: {playbook: site.yml}\n")
	a, b := pair(t, single.Settings)
	first := ask(ana, t, a, Options{})
	second, err := b.AskOnce(ana, "infra", "site", Options{}, "another one")
	if must(t, err); !a.claims(t, first.ID) || b.claims(t, first.ID) || b.claims(t, second.ID) {
		t.Error("not exactly one claim has succeeded")
	}
}

// TestProjectRemoved: a request waits for a server that has its project, and fails if none has.
func TestProjectRemoved(t *testing.T) {
	single, ana, _ := queue(t, "jobs:\n  site: {playbook: site.yml}\n")
	for want, other := range map[State]*settings.Settings{Waiting: single.Settings, Broken: settings.Defaults()} {
		a, b := pair(t, single.Settings)
		id := ask(ana, t, a, Options{}).ID
		a.Settings, b.Settings = settings.Defaults(), other
		var members sync.WaitGroup
		t.Cleanup(members.Wait)
		for _, r := range []*Runner{a, b} {
			r.Projects.Settings = r.Settings
			r.Cluster.Projects = r.Runnable()
			members.Go(func() { _ = r.Cluster.Run(t.Context()) })
		}
		testwait.Until(t, "the servers to learn of each other's projects", func() bool { return a.Cluster.LacksProject(b.Cluster.ID, "unknown") })
		_, err := a.step(ana)
		if q := a.stateOf(t, id); err != nil || q.State != want {
			t.Errorf("the request is %s, not %s: %v", q.State, want, err)
		}
	}
}

// TestRetries: a retry has the secret answers, and the third attempt is the last.
func TestRetries(t *testing.T) {
	single, ana, _ := queue(t, "jobs:\n  site: {playbook: site.yml, retry: true, prompts: {word: {type: secret}}}\n")
	a, b := pair(t, single.Settings)
	attempts := 0
	for id := ask(ana, t, a, Options{Answers: map[string]string{"word": "wardrobe"}}).ID; id != 0 && attempts <= maxAttempts; attempts++ {
		if b.answers(b.stateOf(t, id))["word"] != "wardrobe" || !a.claims(t, id) {
			t.Fatalf("request %d cannot run", id)
		}
		must(t, b.set(ana, "UPDATE requests SET lease = 0"), b.follow(ana), a.follow(ana)) // a lease that has expired
		q := b.stateOf(t, id)
		if id = q.Retry; q.sealed != "" || !strings.HasPrefix(q.Error, ServerLost) {
			t.Errorf("%+v", q)
		}
	}
	if open, err := a.Open(ana); attempts != maxAttempts || len(open) != 0 || err != nil {
		t.Errorf("%d attempts, %d open, %v", attempts, len(open), err)
	}
}

// TestCleanupOnPostgres runs the queries that no other test runs on PostgreSQL.
func TestCleanupOnPostgres(t *testing.T) {
	single, ctx, _ := queue(t, "jobs:\n  site: {playbook: site.yml}\n")
	_, b := pair(t, single.Settings)
	_, err := b.ownKeys(ctx)
	must(t, err, b.Forget(ctx, time.Now()), b.Cluster.Forget(ctx, time.Now()))
}

// TestPushOnce: a push runs its jobs once, and not on a server that still has the old commit.
func TestPushOnce(t *testing.T) {
	const jobs = "jobs:\n  site: {playbook: site.yml, push: main}\n"
	g, set, ctx := gittest.New(t), settings.Defaults(), t.Context()
	g.Commit(jobs)
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir}}
	a, b := pair(t, set)
	must(t, a.Projects.Sync(ctx, "infra"), b.Projects.Sync(ctx, "infra"))
	g.Commit(jobs + "# changed\n")
	must(t, a.Projects.Sync(ctx, "infra"))
	if why, err := b.obstacle(ctx, b.stateOf(t, 1), nil); err != nil || !strings.Contains(why, "another commit") {
		t.Errorf("with the old commit: %q, %v", why, err)
	}
	a.claims(t, 1)
	must(t, b.Projects.Sync(ctx, "infra"))
	behind, err := b.Projects.Behind(ctx, "infra")
	open, oerr := b.Open(ctx)
	if must(t, err, oerr); behind || len(open) != 1 {
		t.Errorf("behind: %t, %d requests", behind, len(open))
	}
}

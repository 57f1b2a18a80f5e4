package dispatch_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
	"volant/internal/testkit/worktest"
)

// TestOnlyOneServerClaimsRun: of two servers that both saw nothing run, only one starts a run.
func TestOnlyOneServerClaimsRun(t *testing.T) {
	single, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
	a, b := worktest.Pair(t, single.Settings)
	first := worktest.Ask(ana, t, a, model.Options{})
	second, err := b.Requests.Submit(ana, "infra", "site", model.Options{}, "another one")
	must(t, err)
	if !a.Claim(t, first.ID) || b.Claim(t, first.ID) || b.Claim(t, second.ID) {
		t.Error("not exactly one claim has succeeded")
	}
}

// TestRequestNeedsServerWithProject: a request waits for a server that has its project, and fails if none has.
func TestRequestNeedsServerWithProject(t *testing.T) {
	single, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
	for want, other := range map[model.RequestState]*settings.Settings{model.RequestQueued: single.Settings, model.RequestFailed: settings.Defaults()} {
		a, b := worktest.Pair(t, single.Settings)
		id := worktest.Ask(ana, t, a, model.Options{}).ID
		a.Settings, b.Settings = settings.Defaults(), other
		var members sync.WaitGroup
		t.Cleanup(members.Wait)
		for _, r := range []*worktest.Server{a, b} {
			r.Projects.Settings = r.Settings
			r.Cluster.Projects = r.Projects.Runnable()
			members.Go(func() { _ = r.Cluster.Run(t.Context()) })
		}
		testwait.Until(t, "the servers to learn of each other's projects", func() bool { return a.Cluster.LacksProject(b.Cluster.ID, "unknown") })
		err := a.SettleQueue(ana)
		if q := a.StateOf(t, id); err != nil || q.State != want {
			t.Errorf("the request is %s, not %s: %v", q.State, want, err)
		}
	}
}

// TestRetriesEndAfterThirdAttempt: a retry has the secret answers, and the third attempt is the last.
func TestRetriesEndAfterThirdAttempt(t *testing.T) {
	single, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, retry: true, prompts: {word: {type: secret}}}\n")
	a, b := worktest.Pair(t, single.Settings)
	attempts := 0
	for id := worktest.Ask(ana, t, a, model.Options{Answers: map[string]string{"word": "wardrobe"}}).ID; id != 0 && attempts <= dispatch.MaxAttempts; attempts++ {
		if b.Requests.Unseal(b.StateOf(t, id))["word"] != "wardrobe" || !a.Claim(t, id) {
			t.Fatalf("request %d cannot run", id)
		}
		storetest.Exec(t, b.DB, "UPDATE requests SET lease = 0") // a lease that has expired
		for e, seen := range map[*worktest.Server]*model.Request{a: a.StateOf(t, id), b: b.StateOf(t, id)} {
			progress, err := e.DB.ProgressOfRunning(ana)
			must(t, err)
			_, err = e.Queue.Supervise(ana, seen, progress[id])
			must(t, core.Ignore(err, store.ErrRequestChanged))
			e.AwaitTasks()
		}
		q := b.StateOf(t, id)
		id = q.Retry
		if q.Sealed != "" || q.Cause != model.CauseServerLost {
			t.Errorf("%+v", q)
		}
	}
	if open, err := a.DB.OpenRequests(ana); attempts != dispatch.MaxAttempts || len(open) != 0 || err != nil {
		t.Errorf("%d attempts, %d open, %v", attempts, len(open), err)
	}
}

// TestCleanupOnPostgres runs the queries that no other test runs on PostgreSQL.
func TestCleanupOnPostgres(t *testing.T) {
	single, ctx, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
	_, b := worktest.Pair(t, single.Settings)
	_, err := b.Remote.OwnKeys(ctx)
	must(t, err, b.Requests.Forget(ctx, time.Now()), b.Cluster.Forget(ctx, time.Now()))
}

// TestPushRunsJobsOnce: a push runs its jobs once, and not on a server that still has the old commit.
func TestPushRunsJobsOnce(t *testing.T) {
	const jobs = "jobs:\n  site: {playbook: site.yml, push: main}\n"
	g, set, ctx := gittest.New(t), settings.Defaults(), t.Context()
	g.Commit(jobs)
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir}}
	a, b := worktest.Pair(t, set)
	must(t, a.Projects.Sync(ctx, "infra"), b.Projects.Sync(ctx, "infra"))
	g.Commit(jobs + "# changed\n")
	must(t, a.Projects.Sync(ctx, "infra"))
	if why, err := b.Requests.Waits(ctx, b.StateOf(t, 1)); err != nil || !strings.Contains(why, "fetching the commit") {
		t.Errorf("with the old commit: %q, %v", why, err)
	}
	a.Claim(t, 1)
	must(t, b.Projects.Sync(ctx, "infra"))
	behind, err := b.Projects.Behind(ctx, "infra")
	open, oerr := b.DB.OpenRequests(ctx)
	must(t, err, oerr)
	if behind || len(open) != 1 {
		t.Errorf("behind: %t, %d requests", behind, len(open))
	}
}

package watch_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestWatchScope(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const file = "defaults: {playbook: site.yml, watch: {root: true}}\njobs: {site: {}, other: {watch: true}, off: {watch: false}}\n"
		e, _, _ := worktest.InDirectory(t, file)
		unrelated, _, _ := worktest.InDirectory(t, file)
		environ := func(e *worktest.Server, job string, o model.Options) []string {
			j, err := e.Projects.Job("infra", job)
			must(t, err)
			list, err := e.Executor.WatchEnviron(t.Context(), model.RunSpec{Project: "infra", Job: job, Definition: &model.Definition{Watch: j.Watch.Model()}, Options: o})
			must(t, err)
			return list
		}
		site, other := environ(e, "site", model.Options{}), environ(e, "other", model.Options{})
		if len(site) != 2 || len(other) != 1 || !slices.Equal(site, environ(e, "site", model.Options{Check: true})) {
			t.Fatalf("got %q and %q, want a constant scope and root only for the first", site, other)
		}
		if site[0] == other[0] || site[0] == environ(unrelated, "site", model.Options{})[0] || environ(e, "off", model.Options{}) != nil {
			t.Error("want another scope for another job or server, and none without watch")
		}
		for _, o := range []model.Options{{Undo: &model.Undo{}}, {Ref: "next"}, {Inventory: "staging"}} {
			if got := environ(e, "site", o); got != nil {
				t.Errorf("%+v: got %q, want no scope", o, got)
			}
		}
		tagged := model.Options{Tags: []string{"conf"}}
		if environ(e, "site", tagged) == nil {
			t.Error("want a scope for a run with tags")
		}
		storetest.Exec(t, e.DB, "INSERT INTO jobs (name, run, at, owner) VALUES ('infra/site', '', 0, 'infra/site')")
		storetest.Exec(t, e.DB, "INSERT INTO hosts (name, first_seen, last_seen) VALUES ('web1', 0, 0)")
		storetest.Exec(t, e.DB, "INSERT INTO host_jobs (job, host, state, since, at, run) SELECT j.id, h.id, $1, 0, 0, '' FROM jobs j, hosts h", string(model.HostDrifted))
		if environ(e, "site", tagged) != nil || environ(e, "site", model.Options{}) == nil {
			t.Error("want a run with tags to leave the hints of a drifted job standing, and a plain run to clear them")
		}
	})
}

func TestWatchCheckDelaysNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now := worktest.InDirectory(t, "defaults: {playbook: site.yml, watch: true}\njobs: {site: {}, other: {slices: 2, approve: leads}}\n")
		waits := func(q *model.Request, slots int) string {
			e.Settings.RunsAtOnce = slots
			text, err := e.Requests.Waits(t.Context(), q)
			must(t, err)
			return text
		}
		check, other := worktest.SubmitCheck(t, e, "site", "web1"), worktest.SubmitCheck(t, e, "other", "web1")
		again, _, err := e.Watch.SubmitCheck(t.Context(), "infra", "site", []string{"web2"})
		must(t, err)
		if again != 0 || other.State != model.RequestQueued || other.PipelineKind() != "" {
			t.Errorf("got %+v and %+v, want one plain queued check per job", again, other)
		}
		if waits(check, 1) != "" || !e.Claim(t, check.ID) {
			t.Fatal("want a check to start on an idle server with one slot")
		}
		if waits(other, 2) == "" || waits(other, 3) != "" {
			t.Error("want a check to take any slot but the last")
		}
		if rejected := worktest.SubmitScheduled(t, e, model.ScheduledRun{Check: true}); rejected != "" {
			t.Fatalf("got %q, want the schedule to fire", rejected)
		}
		if scheduled := e.StateOf(t, other.ID+1); waits(scheduled, 1) != "" || !e.Claim(t, scheduled.ID) {
			t.Fatal("want the scheduled run to start beside the check")
		}
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over' WHERE id = $1", check.ID)
		*now = now.Add(-time.Second)
		if got := waits(worktest.SubmitCheck(t, e, "site", "web1"), 9); !strings.Contains(got, "Another run") {
			t.Errorf("got %q, want a check to wait for a run that has overtaken it", got)
		}
		if n, err := e.DB.CountAuditEntries(t.Context(), store.AuditFilter{}); n != 1 || err != nil {
			t.Errorf("got %d audit entries (%v), want only that of the schedule", n, err)
		}
	})
}

func TestWatchStatusIsStaleWithoutAListener(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ctx, _ := worktest.InDirectory(t, "defaults: {playbook: site.yml}\njobs: {site: {watch: true}, off: {}}\n")
		if !e.DB.Shared() {
			must(t, e.Cluster.Join(ctx))
		}
		must(t, e.DB.Update(ctx, func(tx *store.Tx) error {
			for _, job := range []string{"site", "off", "gone"} {
				must(t, tx.PutWatchStatus(ctx, &model.WatchStatus{Project: "infra", Job: job, Host: "web1"}))
			}
			return nil
		}))
		for _, drained := range []bool{false, true} {
			_, err := e.Requests.Drain(worktest.As(t, "carla"), e.Cluster.ID, drained)
			here, hereErr := e.Watch.WatchedHere(ctx)
			list, listErr := e.Watch.WatchStatuses(ctx, "", "", "web1")
			must(t, err, hereErr, listErr)
			if len(list) != 1 || (list[0].Problem != "") != drained || (len(here) == 0) != drained {
				t.Errorf("drained = %v: got %+v and the listeners %v, want one status, and either a problem or a listener", drained, list, here)
			}
		}
		must(t, e.Watch.ForgetWatches(ctx, time.Time{}))
		if left, err := e.DB.WatchedJobs(ctx); len(left) != 1 || err != nil {
			t.Errorf("got the statuses of %q (%v), want only those of site", left, err)
		}
	})
}

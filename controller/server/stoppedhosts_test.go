package server_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestStoppedHostsAreCountedAndRerun(t *testing.T) {
	s := newTeamSite(t)
	outcomes := map[string]sample.Outcome{"b": {Is: record.Changed}, "c": {Is: record.Failed}}
	id := s.write(sample.Run{
		Job: "shop/deploy", Hosts: []string{"a", "b", "c", "d"}, Others: []string{"e"}, Unfinished: []string{"a", "b", "e"},
		Tasks: []sample.Task{{Name: "Verify", On: func(host string) sample.Outcome { return outcomes[host] }}},
	})
	for path, want := range map[string]string{
		"?host=a":                   `"host_outcome":"incomplete"`,
		"?host=d":                   `"host_outcome":"ok"`,
		"?host=b":                   `"summary_counts":{"ok":1,"changed":0,"failed":1,"unreachable":0,"incomplete":2,"not_run":1}`,
		"/ID":                       `"host_counts":{"ok":1,"changed":1,"failed":1,"unreachable":0,"incomplete":2,"not_run":1}`,
		"/ID/hosts?outcome=ok":      `[{"name":"d"`,
		"/ID/hosts?outcome=changed": `[{"name":"b","outcome":"incomplete"`,
		"/ID/hosts?outcome=not_run": `[{"name":"e"`,
	} {
		if got := s.want(200, "GET /api/v2/runs"+strings.Replace(path, "ID", id, 1), ""); !strings.Contains(got, want) {
			t.Errorf("%s: expected %s, got %s", path, want, got)
		}
	}

	report, err := record.Dir(s.dir + "/records").Read(id)
	check(t, err)
	for which, want := range map[requests.Which][]string{requests.Unfinished: {"a", "b", "c", "e"}, requests.Undone: {"c"}} {
		if got, err := requests.Chosen(report, which); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: expected %q, got %q and %v", which, want, got, err)
		}
	}
}

func TestHostsHistoryHasARunThatWasStoppedInItsFirstTask(t *testing.T) {
	s := newTeamSite(t)
	run, err := sample.Begin(s.dir+"/records", sample.Run{Job: "shop/deploy", Hosts: []string{"a"}, Others: []string{"b"}, Unfinished: []string{"a", "b"}})
	check(t, err)
	check(t, run.Interrupt())
	s.awaitIndex(run.ID(), true)
	for path, want := range map[string]string{
		"/api/v2/runs?host=a":             `"host_outcome":"incomplete"`,
		"/api/v2/runs?host=b":             `"items":[]`,
		"/api/v2/runs/ID/hosts/a/results": "",
		"/hosts/a":                        ">Incomplete<",
		"/runs?host=a":                    ">Incomplete<",
	} {
		if got := s.want(200, "GET "+strings.Replace(path, "ID", run.ID(), 1), ""); !strings.Contains(got, want) {
			t.Errorf("%s: expected %s, got %s", path, want, got)
		}
	}
}

func TestOnlyAUsersMistypedLimitIsNotTheJobsLastRun(t *testing.T) {
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	for i, c := range []struct {
		by      model.RequesterKind
		options model.Options
		counts  bool
	}{
		{model.ByUser, model.Options{Limit: "typo"}, false},
		{model.ByUser, model.Options{Limit: "typo", Ref: "next"}, false},
		{model.ByUser, model.Options{}, true},
		{model.ByUser, model.Options{Ref: "next"}, true},
		{model.BySchedule, model.Options{Limit: "typo"}, true},
	} {
		name := fmt.Sprint("job", i)
		q := &model.Request{RunSpec: model.RunSpec{Job: name, Options: c.options, Requester: model.Requester{Kind: c.by}}}
		check(t, db.Update(ctx, func(tx *store.Tx) error { return tx.AddRequest(ctx, q) }))
		run := &store.IndexedRun{Run: model.Run{ID: name, Job: name, Started: time.Now(), State: record.StateFailed, Error: model.NoTargetError}, Request: q.ID}
		check(t, db.Update(ctx, func(tx *store.Tx) (err error) {
			if run.JobID, err = tx.SaveJobRun(ctx, run); err != nil {
				return err
			}
			return tx.SaveRun(ctx, run)
		}))
		if latest, err := db.LatestRuns(ctx); err != nil || (latest[name] != nil) != c.counts {
			t.Errorf("case %d: expected the run to count: %t, got %v and %v", i, c.counts, latest[name], err)
		}
	}
}

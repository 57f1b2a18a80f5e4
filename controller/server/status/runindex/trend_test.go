package runindex_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

type outcomes = map[string]sample.Outcome

// hourly adds a run in the middle of the next hour.
func (f *fixture) hourly(job string, check bool, hosts []string, ends outcomes) string {
	f.t.Helper()
	f.next = f.next.Truncate(time.Hour).Add(time.Hour + 25*time.Minute)
	r := site(hosts, ends)
	r.Job, r.Check = job, check
	return f.run(r)
}

// wantTrend expects the distinct successive points of a period, each as drifted/failed/unreachable.
func (f *fixture) wantTrend(ctx context.Context, group string, now time.Time, want ...string) (points []runindex.TrendPoint) {
	f.t.Helper()
	var got []string
	if !testwait.Poll(testwait.Timeout, func() bool { // the fleet is cached for a moment
		trend, err := f.Trend(ctx, group, runindex.Periods[0], now.UTC())
		if err != nil {
			f.t.Fatal(err)
		}
		got, points = nil, trend.Points
		for _, p := range points {
			got = append(got, fmt.Sprintf("%d/%d/%d", p.Drifted, p.Failed, p.Unreachable))
		}
		got = slices.Compact(got)
		return slices.Equal(got, want)
	}) {
		f.t.Errorf("trend of group %q = %q, want %q", group, got, want)
	}
	return points
}

func (f *fixture) wantTimeline(host string, want ...string) {
	f.t.Helper()
	spans, err := f.Timeline(f.t.Context(), host, runindex.Periods[0], time.Now())
	var got []string
	for _, s := range spans {
		got = append(got, s.Job+" "+s.Status.Label())
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		f.t.Errorf("timeline of %s: %v (-want +got):\n%s", host, err, diff)
	}
}

func TestTrendFollowsRuns(t *testing.T) {
	f, ctx, now := newFixture(t), t.Context(), time.Now()
	f.wantTrend(ctx, "", now)
	f.next = now.Add(-16 * time.Hour)
	f.hourly("shop/site", false, four, nil)
	f.hourly("ops/db", false, four[:2], nil)
	drift := f.hourly("shop/site", true, four, outcomes{"web1": changed, "web2": changed})
	rows := storetest.Value[int](t, f.db, "SELECT count(*) FROM status_changes")
	f.hourly("shop/site", true, four, outcomes{"web1": changed, "web2": changed})
	if n := storetest.Value[int](t, f.db, "SELECT count(*) FROM status_changes"); n != rows {
		t.Errorf("a run that changed no status added %d rows, want none", n-rows)
	}
	f.hourly("ops/db", false, four[:2], outcomes{"web1": failed, "db1": lost})
	f.hourly("shop/site", false, four, outcomes{"web1": changed, "web2": changed}) // db1 answers
	f.hourly("ops/db", false, four[:2], outcomes{"db1": lost})
	f.hourly("ops/db", false, four[1:2], nil) // db1 leaves the job
	f.hourly("shop/site", true, four, outcomes{"web3": changed})

	only := func(project string) context.Context {
		return model.WithPermissions(ctx, &model.Permissions{Projects: map[string]model.ProjectRights{project: {Project: model.RightView}}})
	}
	verify := func(t *testing.T) {
		f.t = t
		points := f.wantTrend(ctx, "", now, "0/0/0", "2/0/0", "1/1/1", "0/1/0", "0/1/1", "0/0/1", "0/0/0", "1/0/0")
		if i := slices.IndexFunc(points, func(p runindex.TrendPoint) bool { return p.Drifted == 2 }); i != 6 || points[i].Run != drift {
			t.Errorf("drift starts at point %d, want 6 (two hours after the first run) with the run %s", i, drift)
		}
		f.wantTrend(ctx, "db", now, "0/0/0", "0/0/1", "0/0/0", "0/0/1", "0/0/0")
		f.wantTrend(only("shop"), "", now, "0/0/0", "2/0/0", "0/0/0", "1/0/0")
		f.wantTrend(only("ops"), "", now, "0/0/0", "0/1/1", "0/1/0", "0/1/1", "0/0/1", "0/0/0") // a status is the same for all who see it
		f.wantTrend(only("none"), "", now)
		f.wantTrend(ctx, "", f.next.Add(24*time.Hour-150*time.Minute), "0/1/0", "0/1/1", "0/0/1", "0/0/0", "1/0/0")
		f.wantTimeline("web1", "ops/db In sync", "ops/db Failed", "ops/db In sync", "shop/site In sync", "shop/site Drifted", "shop/site In sync")
		f.wantTimeline("db1", "ops/db In sync", "ops/db Unreachable", "ops/db Unknown", "ops/db Unreachable", "shop/site In sync")
	}
	must := func(t *testing.T, err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Run("as recorded", verify)
	t.Run("last run indexed by an earlier release", func(t *testing.T) {
		storetest.Exec(t, f.db, "DELETE FROM status_changes WHERE run = (SELECT max(id) FROM runs)")
		must(t, f.Clean(ctx, record.Keep{Runs: 48 * time.Hour, Results: 48 * time.Hour, Size: 1 << 30}, now))
		verify(t)
	})
	t.Run("after an upgrade", func(t *testing.T) {
		storetest.Exec(t, f.db, "UPDATE runs SET owner = NULL")
		must(t, f.db.DeleteStaleOwners(ctx))
		storetest.Exec(t, f.db, "UPDATE runs SET owner = (SELECT name FROM jobs WHERE id = runs.job)")
		must(t, f.BackfillStatusChanges(ctx, now))
		must(t, f.BackfillStatusChanges(ctx, now))
		f.t = t
		f.wantTrend(ctx, "", now, "0/0/0", "2/0/0", "1/1/1", "0/1/0", "0/1/1", "0/0/1", "0/0/0", "1/0/0")
		f.wantTimeline("db1", "ops/db In sync", "ops/db Unreachable", "ops/db Unknown", "ops/db Unreachable", "shop/site In sync")
	})
	t.Run("reindexed", func(t *testing.T) {
		must(t, f.Reindex(ctx, func(int, int) {}))
		verify(t)
	})
	t.Run("retention", func(t *testing.T) {
		f.t = t
		later, year := now.AddDate(0, 0, 40), 365*24*time.Hour
		must(t, f.Clean(ctx, record.Keep{Runs: year, Results: year, Size: 1 << 30}, later))
		if n := storetest.Value[int](t, f.db, "SELECT count(*) FROM status_changes"); n != 0 {
			t.Errorf("%d status changes after 40 days, want none", n)
		}
		f.wantTrend(ctx, "", later, "1/0/0")
	})
}

func TestRecentRunsKeepRealRuns(t *testing.T) {
	f := newFixture(t)
	f.next = time.Now().Add(-16 * time.Hour)
	var ids []string
	for _, check := range []bool{false, false, false, true, true, true} {
		ids = append(ids, f.hourly("shop/site", check, four, nil))
	}
	f.hourly("ops/db", false, four, nil)
	runs, err := f.Index.RecentRuns(t.Context(), []string{"shop/site", "none"}, 2)
	var got []string
	for _, r := range runs["shop/site"] {
		got = append(got, r.ID)
	}
	if want := []string{ids[5], ids[4], ids[2], ids[1]}; !slices.Equal(got, want) || len(runs) != 1 || err != nil {
		t.Errorf("RecentRuns = %q of %d jobs, %v; want %q of one", got, len(runs), err, want)
	}
}

// BenchmarkTrend reads 30 days of 10,000 hosts on which, every ten minutes, 100 drift and are remediated.
func BenchmarkTrend(b *testing.B) {
	f := newFixture(b)
	hosts := sample.Names("web", 10000)
	id := f.run(sample.Run{Hosts: hosts, Begun: time.Now(), Tasks: []sample.Task{{Name: "Configure"}}})
	for i := range 30 * 144 {
		var members []int
		for k := range 100 {
			members = append(members, 1+(i+k*97)%len(hosts))
		}
		at := time.Now().Add(-time.Duration(i+1) * 10 * time.Minute).UnixMilli()
		storetest.Exec(b, f.db, `INSERT INTO status_changes (at, run, job, previous, state, members)
			VALUES ($1, $3, 1, 'ok', 'drifted', $4), ($2, $3, 1, 'drifted', 'ok', $4)`, at, at+60000, id, record.Ranges(members))
	}
	for i := 0; b.Loop(); i++ {
		period := runindex.Periods[2]
		period.Name = fmt.Sprint(i) // avoids the cache
		if _, err := f.Trend(b.Context(), "", period, time.Now()); err != nil {
			b.Fatal(err)
		}
	}
}

package runindex_test

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/sample"
)

func TestResultsOfARemovedJobCountOnlyIfItReturns(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	f.run(site([]string{"web1"}, nil)) // a local playbook, which no project has
	job := site(four, map[string]sample.Outcome{"web1": failed, "web2": failed})
	job.Job = "infra/old"
	f.run(job)

	withJob := f.History
	f.History = runindex.NewWithProjects(f.db, f.Records(), runindex.Projects{Removed: func(string) bool { return true }})
	f.states("without the job", model.States{Hosts: 4, InSync: 1, Unknown: 3})
	if fleet, err := f.Fleet(ctx, ""); err != nil || len(fleet.Findings) > 0 || len(fleet.Jobs) != 1 {
		t.Errorf("expected one job and no findings, got %+v, %v", fleet, err)
	}
	for name, want := range map[string]model.HostStatus{"web1": model.HostInSync, "web2": model.HostUnknown} {
		if host, err := f.Host(ctx, name); err != nil || host.State != want || !host.Jobs[len(host.Jobs)-1].JobRemoved {
			t.Errorf("expected %s to be %s and to keep its last result, got %+v, %v", name, want, host, err)
		}
	}
	trend, err := f.Trend(ctx, "", runindex.Period{Length: 24 * time.Hour, Step: time.Hour}, time.Now())
	if err != nil || trend.Points[len(trend.Points)-1].Failed != 0 {
		t.Errorf("expected the history to end without failed hosts, got %+v, %v", trend, err)
	}

	f.History = withJob
	f.states("with the job", model.States{Hosts: 4, InSync: 2, Failed: 2})
}

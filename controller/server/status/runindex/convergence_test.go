package runindex_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
)

func TestHostsWithoutTheReleasedRevisionAreNotInSync(t *testing.T) {
	f, ctx, now := newFixture(t), t.Context(), time.Now()
	f.next = now.Add(-5 * time.Hour)
	f.hourly("infra/site", false, []string{"current", "laptop", "rebuilt", "broken", "gone", "lost", "silent"},
		outcomes{"lost": {Is: record.Unreachable}, "silent": {Is: record.Unreachable}})
	states := map[string]model.Convergence{
		"current": {State: model.ConvergenceDone, New: true},
		"laptop":  {State: model.ConvergencePending},
		"rebuilt": {State: model.ConvergenceRunning, New: true, Arrived: now.Add(-time.Minute)},
		"broken":  {State: model.ConvergenceFailed},
		"gone":    {State: model.ConvergenceDeparted},
		"lost":    {State: model.ConvergenceDeparted},
		"silent":  {State: model.ConvergencePending},
		"fresh":   {State: model.ConvergencePending, New: true},
		"":        {State: model.ConvergenceStopped},
	}
	err := f.db.Update(ctx, func(tx *store.Tx) error {
		for host, c := range states {
			c.Project, c.Job, c.Host = "infra", "site", host
			if err := tx.SaveConvergence(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	want := map[string]model.HostStatus{
		"current": model.HostInSync, "laptop": model.HostPending, "rebuilt": model.HostNew, "broken": model.HostFailed,
		"gone": model.HostUnknown, "lost": model.HostUnknown, "silent": model.HostUnreachable, "fresh": model.HostNew,
	}
	lines, _, err := f.Hosts(ctx, runindex.HostQuery{})
	if err != nil || len(lines) != len(want) {
		t.Fatalf("expected %d hosts, got %d: %v", len(want), len(lines), err)
	}
	for _, line := range lines {
		host, err := f.Host(ctx, line.Name)
		if err != nil {
			t.Fatal(err)
		}
		if status := want[line.Name]; line.State != status || host.State != status || len(host.Jobs) > 0 && host.Jobs[0].State != status {
			t.Errorf("%s: expected %s in the list, on the host and for its job, got %s and %+v", line.Name, status, line.State, host)
		}
		if departed := states[line.Name].State == model.ConvergenceDeparted; line.Departed != departed || host.Departed != departed {
			t.Errorf("%s: expected departed to be %t, got %t in the list and %t on the host", line.Name, departed, line.Departed, host.Departed)
		}
	}
	for want, q := range map[int]runindex.HostQuery{2: {OnlyDeparted: true}, 6: {WithoutDeparted: true}} {
		if _, total, err := f.Hosts(ctx, q); total != want || err != nil {
			t.Errorf("%+v: expected %d hosts, got %d, %v", q, want, total, err)
		}
	}
	fleet, err := f.Fleet(ctx, "")
	if err != nil {
		t.Fatal(err)
	}
	counts := model.States{Hosts: 6, InSync: 1, Pending: 1, New: 2, Failed: 1, Unreachable: 1}
	if diff := cmp.Diff([]model.States{counts, counts}, []model.States{fleet.States, fleet.JobsWithStates(1)[0].Counts}); diff != "" {
		t.Errorf("counts of the fleet and the job (-want +got):\n%s", diff)
	}
	if len(fleet.Findings) != 1 || !cmp.Equal(fleet.Findings[0].Hosts, []string{"silent"}) {
		t.Errorf("expected one finding, without the departed host, got %+v", fleet.Findings)
	}
	if _, err := f.Trend(ctx, "", runindex.Periods[0], now); err != nil {
		t.Error(err)
	}
	f.wantTimeline("rebuilt", "infra/site In sync", "infra/site New")
	f.wantTimeline("fresh")
	if host, err := f.Host(ctx, ""); host != nil || err != nil {
		t.Errorf("expected no host for the stop, got %+v, %v", host, err)
	}
}

func TestConvergedHostKeepsTheStatusOfItsCause(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	f.hourly("infra/site", false, []string{"web1"}, nil)
	job, jobErr := f.db.JobID(ctx, "infra/site")
	results, resultsErr := f.db.HostResults(ctx, job)
	events := map[string][]model.Event{"web1": {{Kind: model.ReasonUnevaluated}}}
	err := f.db.Update(ctx, func(tx *store.Tx) error {
		return tx.SaveConvergence(ctx, model.Convergence{Project: "infra", Job: "site", Host: "web1", State: model.ConvergenceDone})
	})
	if err := errors.Join(jobErr, resultsErr, err, f.SetEvents(ctx, job, nil, events, results, time.Now())); err != nil {
		t.Fatal(err)
	}

	host, err := f.Host(ctx, "web1")
	if err != nil || host.State != model.HostUnknown || host.Convergences[0].State != model.ConvergencePending {
		t.Errorf("expected an unknown host that has not converged, got %+v, %v", host, err)
	}
}

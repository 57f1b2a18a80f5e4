package runindex_test

import (
	"testing"

	"volant/controller/server/status/runindex"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// allocationsByHosts returns the allocations of a call in a fleet of 20 hosts and in one of 200.
// The job's run has failed on the first host.
func allocationsByHosts(t *testing.T, prepare func(f *fixture) (call func())) (few, many float64) {
	t.Helper()
	measure := func(hosts int) float64 {
		f := newFixture(t)
		r := site(sample.Names("web", hosts), map[string]sample.Outcome{"web1": failed})
		r.Job, r.Groups, f.own = "infra/site", nil, "infra/site"
		f.run(r)
		return testing.AllocsPerRun(3, prepare(f))
	}
	return measure(20), measure(200)
}

func TestLastAppliedReadsAFailedRunOnce(t *testing.T) {
	few, many := allocationsByHosts(t, func(f *fixture) func() {
		runs := f.JobRuns("infra/site")
		return func() {
			if last, err := runs.LastApplied(t.Context(), "web2", "", ""); last == nil || last.Incomplete || err != nil {
				t.Errorf("expected a complete run, got %+v, %v", last, err)
			}
		}
	})
	if many > 1.2*few {
		t.Errorf("a further host takes %.0f allocations among 200, and %.0f among 20", many, few)
	}
}

func TestPageOfHostsDoesNotReadTheOthers(t *testing.T) {
	few, many := allocationsByHosts(t, func(f *fixture) func() {
		return func() {
			if page, _, err := f.Hosts(t.Context(), runindex.HostQuery{After: "web5", Limit: 5}); len(page) != 5 || err != nil {
				t.Errorf("expected 5 hosts, got %d, %v", len(page), err)
			}
		}
	})
	if many > 1.2*few {
		t.Errorf("a page takes %.0f allocations among 200 hosts, and %.0f among 20", many, few)
	}
}

func TestFleetMakesFewAllocationsForEachHost(t *testing.T) {
	few, many := allocationsByHosts(t, func(f *fixture) func() {
		return func() {
			storetest.Exec(t, f.db, "UPDATE jobs SET at = at + 1")
			f.Changes.Add()
			f.ExpireFleet()
			if fleet, err := f.Fleet(t.Context(), ""); err != nil || fleet.Failed != 1 {
				t.Errorf("expected one failed host, got %+v, %v", fleet, err)
			}
		}
	})
	if perHost := (many - few) / 180; perHost > 8 {
		t.Errorf("expected at most 8 allocations for each host, got %.1f", perHost)
	}
}

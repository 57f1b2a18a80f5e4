package runindex_test

import (
	"errors"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

func TestVariantIsNoBaselineAndRemovesNoHosts(t *testing.T) {
	for _, v := range []record.Variant{{Tags: "app"}, {SkipTags: "config"}, {Inventory: "production"}, {Ref: "next"}} {
		f := newFixture(t)
		applied := site(four, nil)
		applied.Key, applied.Files = key, map[string]string{"site.yml": "1"}
		f.run(applied)
		partial := site([]string{"web1"}, nil)
		partial.Variant, partial.Key, partial.Files = v, key, map[string]string{"site.yml": "2"}
		f.run(partial)
		f.states("after a run with launch options", model.States{Hosts: 4, InSync: 4})
		check := site(four, map[string]sample.Outcome{"web1": changed})
		check.Check, check.Key, check.Files = true, key, partial.Files
		f.run(check)
		f.states("after a check of the change that it did not apply", model.States{Hosts: 4, InSync: 3, Pending: 1})
	}
}

// The check of an applied revision succeeds although the job has pending changes.
func TestComparisonIsNotTheLastRunOfItsJob(t *testing.T) {
	const job = "infra/site.yml"
	f := newFixture(t)
	check := site(four, map[string]sample.Outcome{"web1": changed})
	check.Check = true
	want := f.run(check)
	comparison := site([]string{"web1"}, nil)
	comparison.Check, comparison.Variant = true, record.Variant{Ref: model.ComparisonRef}
	f.run(comparison)

	latest, latestErr := f.Index.LatestRuns(t.Context())
	recent, recentErr := f.Index.RecentRuns(t.Context(), []string{job}, 1)
	checks, checksErr := f.Index.Runs(t.Context(), model.RunQuery{Job: job, Check: "yes", NoComparison: true, Limit: 1})
	fleet, fleetErr := f.Fleet(t.Context(), "")
	if err := errors.Join(latestErr, recentErr, checksErr, fleetErr); err != nil {
		t.Fatal(err)
	}
	for name, got := range map[string]string{"last run": latest[job].ID, "recent run": recent[job][0].ID, "last check": checks[0].ID, "run in the fleet": fleet.Jobs[0].Run} {
		if got != want {
			t.Errorf("expected the %s to be %s, got %s", name, want, got)
		}
	}
}

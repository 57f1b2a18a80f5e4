package runindex_test

import (
	"errors"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
	"volant/internal/testkit/sample"
)

func TestOnlyRunsSinceARebuildAreBaselines(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	hosts := []string{"web1"}
	f.run(site(hosts, nil))
	job, err := f.db.JobID(ctx, "infra/site.yml")
	if err != nil {
		t.Fatal(err)
	}
	results, err := f.db.HostResults(ctx, job)
	if err != nil {
		t.Fatal(err)
	}
	err = f.db.Update(ctx, func(tx *store.Tx) error {
		host := results["web1"].Host
		return errors.Join(tx.SetMachine(ctx, job, host, "old"), tx.ReplaceMachine(ctx, host, "old", "new", f.next.Add(time.Second)))
	})
	if err != nil {
		t.Fatal(err)
	}

	check := site(hosts, map[string]sample.Outcome{"web1": changed})
	check.Check = true
	f.run(check)
	f.states("before a run on the new machine", model.States{Hosts: 1, New: 1})

	f.run(site(hosts, nil))
	f.run(check)
	f.states("after a run on the new machine", model.States{Hosts: 1, Drifted: 1})
}

package runindex_test

import (
	"context"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/storetest"
)

func TestFleetIsReadAgainOnlyIfItsTablesChange(t *testing.T) {
	f := newFixture(t)
	r := site(four, nil)
	r.Job, f.own = "infra/site", "infra/site"
	f.run(r)
	read := func(ctx context.Context) *runindex.Fleet {
		t.Helper()
		f.Changes.Add()
		f.ExpireFleet()
		fleet, err := f.Fleet(ctx, "")
		if err != nil || len(fleet.Jobs) != 1 {
			t.Fatalf("expected one job, got %+v, %v", fleet, err)
		}
		return fleet
	}

	rights := map[string]model.ProjectRights{"infra": {Project: model.RightView}}
	user := model.WithPermissions(t.Context(), &model.Permissions{Projects: rights})
	for name, ctx := range map[string]context.Context{"administrator": t.Context(), "user": user} {
		if first, second := read(ctx), read(ctx); first.Jobs[0] != second.Jobs[0] {
			t.Errorf("%s: expected the fleet to be reused", name)
		}
	}

	// No query of the fleet names this table, but it decides what the user may view.
	storetest.Exec(t, f.db, "DELETE FROM host_owners WHERE host = (SELECT min(id) FROM hosts)")
	if got := read(user).Hosts; got != len(four)-1 {
		t.Errorf("expected one host to be hidden, got %d hosts", got)
	}
}

package store_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func TestGroupsNeedAVisibleHostAndInventory(t *testing.T) {
	db, err := storetest.Open(t, t.TempDir()+"/volant.db")
	must(t, err)
	defer db.Close() //nolint:errcheck // the test is over
	for _, statement := range []string{
		// Above 1,000 hosts, the query selects the members of all groups.
		`INSERT INTO hosts (id, name, first_seen, last_seen)
			WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1100) SELECT i, 'h' || i, 1, 1 FROM n`,
		"INSERT INTO host_owners (host, owner, first_seen, selected) SELECT id, 'shop/web', 1, id <> 2 FROM hosts WHERE id <> 3",
		"INSERT INTO host_owners (host, owner, first_seen, selected) VALUES (1, 'bank/db', 1, TRUE), (3, 'bank/db', 1, TRUE)",
		"INSERT INTO inventories (id, digest) VALUES ('shop', 'd'), ('bank', 'd')",
		"INSERT INTO inventory_owners (inventory, owner, digest) VALUES ('shop', 'shop/web', 'd'), ('bank', 'bank/db', 'd')",
		`INSERT INTO host_groups (name, host, inventory) VALUES ('web', 1, 'shop'), ('web', 2, 'shop'), ('spare', 2, 'shop'),
			('vault', 1, 'bank'), ('vault', 3, 'bank'), ('web', 4, 'bank')`,
	} {
		storetest.Exec(t, db, statement)
	}

	type projects = map[string]model.ProjectRights
	for want, p := range map[string]*model.Permissions{
		"map[spare:[2] vault:[1 3] web:[1 2 4]]": nil,
		"map[spare:[2] web:[1 2]]":               {Projects: projects{"shop": {Project: model.RightView}}},
		"map[web:[1]]":                           {Projects: projects{"shop": {Jobs: map[string]model.Rights{"web": model.RightView}}}},
		"map[vault:[1 3]]":                       {Projects: projects{"bank": {Project: model.RightView}}},
		"map[]":                                  {},
	} {
		ctx := model.WithPermissions(t.Context(), p)
		_, groups, err := db.HostsWithGroups(ctx, nil)
		must(t, err)
		if got := fmt.Sprint(groups); got != want {
			t.Errorf("expected the groups %s for %+v, got %s", want, p, got)
		}
		names, err := db.GroupNames(ctx)
		must(t, err)
		if !slices.Equal(names, slices.Sorted(maps.Keys(groups))) {
			t.Errorf("expected the names of %s for %+v, got %q", want, p, names)
		}
	}
}

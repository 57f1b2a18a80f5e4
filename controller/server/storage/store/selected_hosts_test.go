package store_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"volant/controller/server/model"
)

func TestMigrationHidesHostsThatAJobNeverSelected(t *testing.T) {
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		// The run that web1 answered has expired. web2 has a run, but was unreachable in it.
		old.exec("INSERT INTO hosts (id, name, first_seen, last_seen) VALUES (1, 'web1', 1, 5), (2, 'web2', 1, 0), (3, 'db1', 1, 5)")
		old.exec(`INSERT INTO host_owners (host, owner, first_seen, last_seen)
			VALUES (1, 'shop/web', 1, 5), (2, 'shop/web', 1, 0), (3, 'shop/web', 1, 0), (3, 'shop/db', 1, 5)`)
		old.exec("INSERT INTO inventories (id, digest) VALUES ('i', 'd')")
		old.exec("INSERT INTO inventory_owners (inventory, owner, digest) VALUES ('i', 'shop/web', 'd')")
		old.exec("INSERT INTO host_groups (name, host, inventory) VALUES ('webs', 1, 'i'), ('dbs', 3, 'i')")
		old.exec("INSERT INTO host_sets (id, digest) VALUES (7, 's')")
		old.exec("INSERT INTO set_hosts (host_set, place, host) VALUES (7, 0, 2)")
		old.exec(`INSERT INTO runs (id, owner, host_set, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id,
			branch, dirty, checked, limited, variables, tasks, ok, changed, failed, unreachable, states, size, modified, error)
			VALUES ('r', 'shop/web', 7, '', '', '', 0, 1, 2, '', '', '', '', '', '', false, false, '', '', 1, 0, 0, 0, 1, '', 0, 0, '')`)
		db := old.migrated()

		for want, rights := range map[string]model.ProjectRights{
			"[web1 web2] [webs]":         {Jobs: map[string]model.Rights{"web": model.RightView}},
			"[db1 web1 web2] [dbs webs]": {Project: model.RightView},
		} {
			ctx := model.WithPermissions(t.Context(), &model.Permissions{Projects: map[string]model.ProjectRights{"shop": rights}})
			hosts, err := db.HostNames(ctx, "")
			must(t, err)
			groups, err := db.GroupNames(ctx)
			must(t, err)
			if got := fmt.Sprint(slices.Sorted(maps.Values(hosts)), groups); got != want {
				t.Errorf("expected the hosts and groups %s for %+v, got %s", want, rights, got)
			}
		}
	})
}

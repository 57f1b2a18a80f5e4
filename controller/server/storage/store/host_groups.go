package store

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// Membership says that a host is in a group.
type Membership struct {
	Group string
	Host  int64
}

// GroupNames returns the names of all host groups, sorted.
func (r Reader) GroupNames(ctx context.Context) ([]string, error) {
	all, err := selectAll(model.Unrestricted(ctx), r, scanValue[string], "SELECT DISTINCT name FROM host_groups ORDER BY name")
	if err != nil {
		return nil, err
	}
	if model.PermissionsFrom(ctx).SeesAll() {
		return all, nil
	}

	// One visible member is enough, whereas DISTINCT would test the permissions on each.
	var visible []string
	for batch := range slices.Chunk(all, 100) {
		args := make([]any, len(batch))
		for i, name := range batch {
			args[i] = name
		}
		var f filter
		f.add("(CAST(? AS TEXT))"+strings.Repeat(", (CAST(? AS TEXT))", len(args)-1), args...)
		shown, err := selectMap[string, bool](ctx, r, "SELECT column1, (SELECT 1 FROM host_groups m WHERE m.name = g.column1 LIMIT 1) IS NOT NULL"+
			" FROM (VALUES "+f.conditions[0]+") g", f.args...)
		if err != nil {
			return nil, err
		}
		for _, name := range batch {
			if shown[name] {
				visible = append(visible, name)
			}
		}
	}
	return visible, nil
}

// VisibleInventories returns the sorted IDs of the inventories whose groups the caller may view.
func (r Reader) VisibleInventories(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT DISTINCT inventory FROM inventory_owners ORDER BY inventory")
}

// HostsWithGroups returns the names of some hosts by id, and the GroupMembers of those.
func (r Reader) HostsWithGroups(ctx context.Context, among Among) (names map[int64]string, groups map[string][]int64, err error) {
	if names, err = selectMap[int64, string](ctx, r, "SELECT id, name FROM hosts WHERE "+among.has("id")); err != nil {
		return nil, nil, err
	}
	inventories, err := r.VisibleInventories(ctx)
	if err != nil {
		return nil, nil, err
	}
	var f filter
	f.add(among.has("host"))
	if model.PermissionsFrom(ctx).SeesAll() || len(inventories) == 0 || len(inventories) > 1000 {
		groups, err = r.groupMembers(ctx, f)
		return names, groups, err
	}

	// A membership is visible if its host and its inventory are. Both have been read with the
	// caller's permissions, and testing those again for each group of a host would take far longer.
	addIn(&f, "inventory || ''", inventories) // without its index, the rows are in the order of groups
	groups, err = r.groupMembers(model.Unrestricted(ctx), f)
	for name, hosts := range groups {
		if groups[name] = slices.DeleteFunc(hosts, func(host int64) bool { return names[host] == "" }); len(groups[name]) == 0 {
			delete(groups, name)
		}
	}
	return names, groups, err
}

// GroupMembers returns the sorted hosts of each group. It may leave out those that are not among
// some hosts.
func (r Reader) GroupMembers(ctx context.Context, among []int64) (map[string][]int64, error) {
	var f filter
	f.add(atLeast("host", among))
	return r.groupMembers(ctx, f)
}

func (r Reader) groupMembers(ctx context.Context, f filter) (map[string][]int64, error) {
	groups, err := selectIDsBy[string](ctx, r, "SELECT name, "+joinedIDs("host")+" FROM host_groups"+f.where()+" GROUP BY name", f.args...)
	for name, hosts := range groups {
		slices.Sort(hosts)
		groups[name] = slices.Compact(hosts) // several inventories may have a host in the same group
	}
	return groups, err
}

// InventoryDigest returns the digest that ReplaceInventory was last given if the owner has the same, or "".
func (r Reader) InventoryDigest(ctx context.Context, id string, owner model.Owner) (string, error) {
	return selectValue[string](ctx, r, `SELECT i.digest FROM inventories i JOIN inventory_owners o ON o.inventory = i.id AND o.digest = i.digest
		WHERE i.id = $1 AND o.owner = $2`, id, string(owner))
}

// ReplaceInventory records the hosts of an inventory and their groups. Hosts that have left it
// keep their groups. It writes only the rows that differ.
func (tx *Tx) ReplaceInventory(ctx context.Context, id, digest string, hosts []int64, groups []Membership) error {
	if err := tx.LockIndex(ctx); err != nil {
		return err
	}
	if err := tx.execute(ctx, upsert("inventories", "id", "digest"), id, digest); err != nil {
		return err
	}
	list := idList(hosts)
	for _, change := range []string{"'' WHERE inventory = $1 AND id NOT IN ", "$1 WHERE inventory <> $1 AND id IN "} {
		if err := tx.executeOnDetails(ctx, "UPDATE hosts SET inventory = "+change+list, id); err != nil {
			return err
		}
	}

	unwanted, err := selectKeyed(ctx, tx.Reader, func(rows *sql.Rows, m *Membership, stored *bool) error {
		*stored = true
		return rows.Scan(&m.Group, &m.Host)
	}, "SELECT name, host FROM host_groups WHERE inventory = $1 AND host IN "+list, id)
	if err != nil {
		return err
	}
	added, removed := map[string][]int64{}, map[string][]int64{} // by group
	for _, m := range groups {
		if _, stored := unwanted[m]; !stored {
			added[m.Group] = append(added[m.Group], m.Host)
		}
		unwanted[m] = false
	}
	for m, isUnwanted := range unwanted {
		if isUnwanted {
			removed[m.Group] = append(removed[m.Group], m.Host)
		}
	}

	for group, members := range removed {
		err := tx.executeOnHosts(ctx, "DELETE FROM host_groups WHERE name = $1 AND inventory = $2 AND host IN "+idList(members)+" RETURNING host", group, id)
		if err != nil {
			return err
		}
	}
	for group, members := range added {
		err := tx.executeOnHosts(ctx, `INSERT INTO host_groups (name, inventory, host) SELECT CAST($1 AS TEXT), CAST($2 AS TEXT), id FROM hosts
			WHERE id IN `+idList(members)+" ON CONFLICT DO NOTHING RETURNING host", group, id)
		if err != nil {
			return err
		}
	}
	return nil
}

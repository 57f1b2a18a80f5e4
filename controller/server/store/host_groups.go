package store

import (
	"context"
	"database/sql"

	"volant/controller/server/model"
)

// Membership says that a host is in a group.
type Membership struct {
	Group string
	Host  int64
}

// GroupNames returns the names of all host groups, sorted.
func (r Reader) GroupNames(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT DISTINCT name FROM host_groups ORDER BY name")
}

// Memberships returns the groups of at least the given hosts, or of all hosts if there are none,
// sorted by group.
func (r Reader) Memberships(ctx context.Context, hosts ...int64) ([]Membership, error) {
	where := ""
	if len(hosts) > 0 && len(hosts) <= 1000 { // for more, reading all is faster
		where = " WHERE host IN " + idList(hosts)
	}
	return selectAll(ctx, r, func(rows *sql.Rows, m *Membership) error { return rows.Scan(&m.Group, &m.Host) },
		"SELECT DISTINCT name, host FROM host_groups"+where+" ORDER BY name")
}

// InventoryDigest returns the digest that ReplaceInventory was last given if the owner has the same, or "".
func (r Reader) InventoryDigest(ctx context.Context, id string, owner model.Owner) (string, error) {
	return selectValue[string](ctx, r, `SELECT i.digest FROM inventories i JOIN inventory_owners o ON o.inventory = i.id AND o.digest = i.digest
		WHERE i.id = $1 AND o.owner = $2`, id, string(owner))
}

// ReplaceInventory records the hosts of an inventory and their groups. Hosts that have left it
// keep their groups.
func (tx *Tx) ReplaceInventory(ctx context.Context, id, digest string, hosts []int64, groups []Membership) error {
	if err := tx.execute(ctx, upsert("inventories", "id", "digest"), id, digest); err != nil {
		return err
	}
	err := tx.executeAll(ctx, []string{
		"UPDATE hosts SET inventory = '' WHERE inventory = $1",
		"UPDATE hosts SET inventory = $1 WHERE id IN " + idList(hosts),
		"DELETE FROM host_groups WHERE inventory = $1 AND host IN " + idList(hosts),
	}, id)
	for i := 0; i < len(groups) && err == nil; i++ {
		err = tx.execute(ctx, "INSERT INTO host_groups (name, host, inventory) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", groups[i].Group, groups[i].Host, id)
	}
	return err
}

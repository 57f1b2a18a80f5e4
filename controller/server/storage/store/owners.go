package store

import (
	"cmp"
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
)

// JobOwner returns the owner of an indexed job, or "".
func (tx *Tx) JobOwner(ctx context.Context, job string) (model.Owner, error) {
	return selectValue[model.Owner](ctx, tx.Reader, "SELECT coalesce(owner, '') FROM jobs WHERE name = $1", job)
}

// AddHostOwners makes the hosts of a run visible to its owner.
func (tx *Tx) AddHostOwners(ctx context.Context, r *IndexedRun) error {
	return tx.executeOnHosts(ctx, `INSERT INTO host_owners (host, owner, first_seen, selected)
		SELECT host, CAST($1 AS TEXT), CAST($2 AS BIGINT), true FROM set_hosts WHERE host_set = $3
		ON CONFLICT (host, owner) DO UPDATE SET selected = true WHERE NOT host_owners.selected RETURNING host`,
		string(r.Owner), r.Started.UnixMilli(), cmp.Or(r.StartedSet, r.HostSet))
}

// SetInventoryOwner makes an inventory with its hosts and groups visible to those who may view the
// owner's whole project.
func (tx *Tx) SetInventoryOwner(ctx context.Context, id, digest string, owner model.Owner, hosts []int64, at time.Time) error {
	err := tx.execute(ctx, `INSERT INTO inventory_owners (inventory, owner, digest) VALUES ($1, $2, $3)
		ON CONFLICT (inventory, owner) DO UPDATE SET digest = excluded.digest`, id, string(owner), digest)
	if err == nil {
		err = tx.executeOnDetails(ctx, "UPDATE host_owners SET inventory = '' WHERE inventory = $1 AND host NOT IN "+idList(hosts), id)
	}
	if err != nil {
		return err
	}
	return tx.executeOnHosts(ctx, `INSERT INTO host_owners (host, owner, first_seen, inventory)
		SELECT id, CAST($1 AS TEXT), CAST($2 AS BIGINT), CAST($3 AS TEXT) FROM hosts WHERE id IN `+idList(hosts)+`
		ON CONFLICT (host, owner) DO UPDATE SET inventory = excluded.inventory WHERE host_owners.inventory <> excluded.inventory RETURNING host`,
		string(owner), at.UnixMilli(), id)
}

// AssignOwners sets the owners of a batch of runs that an earlier release indexed, and of their jobs
// and hosts. It reports whether there were any. Facts and groups follow with the next run.
func (tx *Tx) AssignOwners(ctx context.Context) (bool, error) {
	const (
		batch = "(SELECT id FROM runs WHERE owner IS NULL ORDER BY id LIMIT 500)"
		// An ad hoc command whose request was deleted gets a malformed owner, which hides it.
		owner = `CASE WHEN origin <> '' OR request = 0 THEN '' ELSE coalesce((SELECT name FROM jobs WHERE id = runs.job),
			(SELECT project || '/' || job FROM requests WHERE id = runs.request AND run = runs.id), '?') END`
		owned = "(SELECT job, host_set, begun, ended, " + owner + " AS owner FROM runs WHERE id IN " + batch + ") r"
	)
	err := tx.executeAll(ctx, []string{
		`INSERT INTO host_owners (host, owner, first_seen, last_seen, selected)
			SELECT h.id, r.owner, min(r.begun), CASE WHEN max(r.ended) < h.last_seen THEN max(r.ended) ELSE h.last_seen END, true
			FROM (SELECT host_set, owner, min(begun) AS begun, max(ended) AS ended FROM ` + owned + ` GROUP BY host_set, owner) r
			JOIN set_hosts s ON s.host_set = r.host_set JOIN hosts h ON h.id = s.host WHERE true GROUP BY h.id, r.owner
			ON CONFLICT (host, owner) DO UPDATE SET selected = true,
			last_seen = CASE WHEN host_owners.last_seen < excluded.last_seen THEN excluded.last_seen ELSE host_owners.last_seen END`,
		"UPDATE jobs SET owner = n.owner FROM (SELECT job, max(owner) AS owner FROM " + owned + " GROUP BY job) n WHERE jobs.id = n.job AND coalesce(jobs.owner, '') = ''",
	})
	if err != nil {
		return false, err
	}
	return tx.modifies(ctx, "UPDATE runs SET owner = "+owner+" WHERE id IN "+batch)
}

// DeleteStaleOwners forgets who may view hosts and inventories if an earlier release has rebuilt the
// index. That release leaves these rows behind, and SQLite gives their IDs to other hosts.
func (d *DB) DeleteStaleOwners(ctx context.Context) error {
	stale, err := selectValue[bool](ctx, d.Reader, `SELECT EXISTS (SELECT 1 FROM host_owners) AND NOT EXISTS (SELECT 1 FROM runs WHERE owner IS NOT NULL)
		AND (EXISTS (SELECT 1 FROM runs) OR NOT EXISTS (SELECT 1 FROM hosts))`)
	if !stale || err != nil {
		return err
	}
	return d.Update(ctx, func(tx *Tx) error {
		return errors.Join(tx.execute(ctx, "DELETE FROM host_owners"), tx.execute(ctx, "DELETE FROM inventory_owners"), tx.restartBackfill(ctx))
	})
}

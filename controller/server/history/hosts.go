package history

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"slices"
	"strings"

	"volant/controller/record"
)

// digestOf tells lists of texts apart.
func digestOf(texts ...string) string {
	h := sha256.New()
	for _, t := range texts {
		h.Write([]byte(t))
		h.Write([]byte{0})
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// hostSet finds or makes the set of the hosts with these names, which are sorted, and
// returns their ids in the same order.
func hostSet(ctx context.Context, tx *sql.Tx, names []string, at int64) (set int64, ids []int64, err error) {
	digest := digestOf(names...)
	set, err = one[int64](ctx, tx, "SELECT id FROM host_sets WHERE digest = $1", digest)
	if err != nil {
		return 0, nil, err
	}
	if set != 0 {
		err = rows(ctx, tx, func(r *sql.Rows) error {
			var id int64
			err := r.Scan(&id)
			ids = append(ids, id)
			return err
		}, "SELECT host FROM set_hosts WHERE host_set = $1 ORDER BY place", set)
		return set, ids, err
	}
	if set, err = one[int64](ctx, tx, "INSERT INTO host_sets (digest) VALUES ($1) RETURNING id", digest); err != nil {
		return 0, nil, err
	}
	for i, name := range names {
		id, err := hostID(ctx, tx, name, at)
		if err != nil {
			return 0, nil, err
		}
		ids = append(ids, id)
		if err := execute(ctx, tx, "INSERT INTO set_hosts (host_set, place, host) VALUES ($1, $2, $3)", set, i, id); err != nil {
			return 0, nil, err
		}
	}
	return set, ids, nil
}

// maxKey is the longest name that is indexed as it is. PostgreSQL takes keys of 2,700 bytes at most.
const maxKey = 2000

// keyOf shortens a name that is too long for an index, and keeps it unique.
func keyOf(name string) string {
	if len(name) <= maxKey {
		return name
	}
	return clipped(name, maxTitle) + digestOf(name)
}

func hostID(ctx context.Context, tx *sql.Tx, name string, at int64) (int64, error) {
	name = keyOf(name)
	id, err := one[int64](ctx, tx, "SELECT id FROM hosts WHERE name = $1", name)
	if id != 0 || err != nil {
		return id, err
	}
	return one[int64](ctx, tx, "INSERT INTO hosts (name, first_seen, last_seen) VALUES ($1, $2, 0) RETURNING id", name, at)
}

// inventory notes the groups of hosts, where they are others than at the last run with
// this inventory.
func inventory(ctx context.Context, tx *sql.Tx, s *record.Summary, at int64) error {
	l := s.Hosts
	if l == nil || len(l.Hosts) == 0 || len(l.UnreadInventory) > 0 {
		return nil
	}
	where := s.Dir
	if s.Job != "" { // of this server, which has each commit in another directory
		where, _, _ = strings.Cut(s.Job, "/")
	}
	id := digestOf(where, InventoryName(s))
	texts := slices.Clone(l.Hosts)
	names := make([]string, 0, len(l.Groups))
	for name := range l.Groups {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		texts = append(texts, name, l.Groups[name])
	}
	digest := digestOf(texts...)
	had, err := one[string](ctx, tx, "SELECT digest FROM inventories WHERE id = $1", id)
	if had == digest || err != nil {
		return err
	}
	if err := execute(ctx, tx, "INSERT INTO inventories (id, digest) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET digest = excluded.digest", id, digest); err != nil {
		return err
	}
	if err := execute(ctx, tx, "UPDATE hosts SET inventory = '' WHERE inventory = $1", id); err != nil {
		return err
	}
	ids := map[string]int64{}
	for _, name := range l.Hosts {
		if ids[name], err = hostID(ctx, tx, name, at); err != nil {
			return err
		}
		if err := execute(ctx, tx, "UPDATE hosts SET inventory = $1 WHERE id = $2", id, ids[name]); err != nil {
			return err
		}
		if err := execute(ctx, tx, "DELETE FROM host_groups WHERE host = $1 AND inventory = $2", ids[name], id); err != nil {
			return err
		}
	}
	for _, name := range names {
		if name == "ungrouped" {
			continue
		}
		for _, host := range l.Members(name) {
			if err := execute(ctx, tx, "INSERT INTO host_groups (name, host, inventory) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", keyOf(name), ids[host], id); err != nil {
				return err
			}
		}
	}
	return nil
}

// textID finds or adds a text.
func (h *History) textID(ctx context.Context, tx *sql.Tx, text string) (int64, error) {
	digest := digestOf(text)
	id, err := one[int64](ctx, tx, "SELECT id FROM texts WHERE digest = $1", digest)
	if id != 0 || err != nil {
		return id, err
	}
	if id, err = one[int64](ctx, tx, "INSERT INTO texts (digest, body) VALUES ($1, $2) RETURNING id", digest, text); err != nil {
		return 0, err
	}
	if h.db.Shared() { // PostgreSQL keeps its index itself
		return id, nil
	}
	return id, execute(ctx, tx, "INSERT INTO texts_index (rowid, body) VALUES ($1, $2)", id, text)
}

// rangesOf writes ids as text.
func rangesOf(ids []int64) string {
	numbers := make([]int, len(ids))
	for i, id := range ids {
		numbers[i] = int(id)
	}
	slices.Sort(numbers)
	return record.Ranges(numbers)
}

// words joins what is not empty.
func words(list ...string) string {
	return strings.Join(slices.DeleteFunc(list, func(s string) bool { return s == "" }), " ")
}

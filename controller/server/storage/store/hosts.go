package store

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/model"
)

// Host is a row of the table hosts.
type Host struct {
	ID                  int64
	Name                string
	FirstSeen, LastSeen time.Time // LastSeen is zero if it never answered
	System, Kernel      string
	Facts, Packages     string // names of stored facts
}

// Host returns a host, or nil.
func (r Reader) Host(ctx context.Context, name string) (*Host, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, h *Host) error {
		return rows.Scan(&h.ID, &h.Name, unixMillis{&h.FirstSeen}, unixMillis{&h.LastSeen}, &h.System, &h.Kernel, &h.Facts, &h.Packages)
	}, "SELECT id, name, first_seen, last_seen, system, kernel, facts, packages FROM hosts WHERE name = $1", name)
}

// HostNames returns the names of hosts by id. group filters unless empty.
func (r Reader) HostNames(ctx context.Context, group string) (map[int64]string, error) {
	f := hostFilter(group)
	return selectMap[int64, string](ctx, r, "SELECT id, name FROM hosts"+f.where(), f.args...)
}

// HostNamesAmong returns the names of at least the given hosts, by id.
func (r Reader) HostNamesAmong(ctx context.Context, ids []int64) (map[int64]string, error) {
	return selectMap[int64, string](ctx, r, "SELECT id, name FROM hosts WHERE "+atLeast("id", ids))
}

// HostIDs returns those of some names that are of hosts, by id.
func (r Reader) HostIDs(ctx context.Context, names []string) (map[int64]string, error) {
	byID := map[int64]string{}
	for batch := range slices.Chunk(names, 1000) {
		var f filter
		addIn(&f, "name", batch)
		found, err := selectMap[int64, string](ctx, r, "SELECT id, name FROM hosts"+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		maps.Copy(byID, found)
	}
	return byID, nil
}

// HostDetails returns at least the given hosts, without Name, FirstSeen and the names of facts.
func (r Reader) HostDetails(ctx context.Context, ids []int64) ([]Host, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	return selectAll(ctx, r, func(rows *sql.Rows, h *Host) error {
		return rows.Scan(&h.ID, unixMillis{&h.LastSeen}, &h.System, &h.Kernel)
	}, "SELECT id, last_seen, system, kernel FROM hosts WHERE "+atLeast("id", ids))
}

// atLeast returns a condition that selects some ids. If they are many, it selects all, which is
// faster.
func atLeast(column string, ids []int64) string {
	if len(ids) > 1000 {
		return "TRUE"
	}
	return column + " IN " + idList(ids)
}

func hostFilter(group string) (f filter) {
	f.addIf("id IN (SELECT host FROM host_groups WHERE name = ?)", group)
	return f
}

// SearchHosts returns the names that contain text: first those that start with it, then the shortest.
// It includes the hosts of converging jobs that no run has had.
func (r Reader) SearchHosts(ctx context.Context, text string, limit int) ([]string, error) {
	pattern := containing(text)
	return selectAll(ctx, r, scanValue[string], "SELECT name FROM (SELECT name FROM hosts WHERE "+r.matches("name", "$1")+
		" UNION SELECT host FROM convergences WHERE "+r.matches("host", "$1")+") found"+
		" ORDER BY "+r.matches("name", "$2")+" DESC, length(name), name LIMIT $3", pattern, strings.TrimPrefix(pattern, "%"), limit)
}

// idList formats ids for IN. No row has the id 0, which keeps the list from being empty.
func idList(ids []int64) string {
	list := []byte("(0")
	for _, id := range ids {
		list = strconv.AppendInt(append(list, ','), id, 10)
	}
	return string(list) + ")"
}

// Among limits a query to the hosts with some ids. nil stands for all hosts.
type Among []int64

// has is the condition that a column has one of the ids.
func (a Among) has(column string) string {
	if a == nil {
		return "TRUE"
	}
	return column + " IN " + idList(a)
}

// joinedIDs is the SQL for the ids in a column as one value, which idsColumn scans. A row for each
// id would cost several times as much.
func joinedIDs(column string) string { return "string_agg(CAST(" + column + " AS TEXT), ',')" }

// idsColumn scans a column of joinedIDs.
type idsColumn struct{ into *[]int64 }

// Scan implements sql.Scanner.
func (c idsColumn) Scan(value any) error {
	var text sql.NullString
	if err := text.Scan(value); err != nil || !text.Valid {
		return err
	}
	*c.into = make([]int64, 0, strings.Count(text.String, ",")+1)
	for number := range strings.SplitSeq(text.String, ",") {
		id, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return err
		}
		*c.into = append(*c.into, id)
	}
	return nil
}

// selectIDsBy returns the rows of a query with a key and a column of joinedIDs.
func selectIDsBy[K comparable](ctx context.Context, r Reader, query string, args ...any) (map[K][]int64, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, key *K, ids *[]int64) error { return rows.Scan(key, idsColumn{ids}) }, query, args...)
}

// HostsLastSeen returns when each host last answered; the zero time means never. It leaves out
// expired hosts, unless another host of that name has answered since.
func (r Reader) HostsLastSeen(ctx context.Context) (map[string]time.Time, error) {
	return r.selectTimes(ctx, "SELECT name, last_seen FROM hosts h WHERE NOT EXISTS (SELECT 1 FROM departures d WHERE d.name = h.name AND d.agent <> '' AND d.until >= h.last_seen)")
}

func (r Reader) selectTimes(ctx context.Context, query string, args ...any) (map[string]time.Time, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, name *string, t *time.Time) error { return rows.Scan(name, unixMillis{t}) }, query, args...)
}

// HostsWithoutJobs returns the hosts on which no job has run, of the inventories that jobs use.
// A rebuilt host is one of them, and an expired one is not. It may leave out those that are not
// among some hosts.
func (r Reader) HostsWithoutJobs(ctx context.Context, among []int64) ([]int64, error) {
	if len(among) == 0 {
		return nil, nil
	}
	byInventory := map[string][]int64{}
	err := r.each(ctx, func(rows *sql.Rows) error {
		var id int64
		var inventory string
		err := rows.Scan(&id, &inventory)
		byInventory[inventory] = append(byInventory[inventory], id)
		return err
	}, "SELECT id, inventory FROM hosts o WHERE "+atLeast("id", among)+`
		AND NOT EXISTS (SELECT 1 FROM host_jobs h LEFT JOIN departures d ON d.host = h.host WHERE h.host = o.id AND h.at >= coalesce(d.until, 0))
		AND id NOT IN (SELECT host FROM departures WHERE NOT EXISTS (SELECT 1 FROM callers c WHERE c.name = departures.name))`)
	if err != nil {
		return nil, err
	}

	delete(byInventory, "")
	var hosts []int64
	for inventory, members := range byInventory {
		isUsed, err := selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM hosts o JOIN host_jobs h ON h.host = o.id WHERE o.inventory = $1)", inventory)
		if err != nil {
			return nil, err
		}
		if isUsed {
			hosts = append(hosts, members...)
		}
	}
	return hosts, nil
}

// HostsWithJobs returns the hosts that have a status in some job.
func (r Reader) HostsWithJobs(ctx context.Context, among Among) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], "SELECT DISTINCT host FROM host_jobs WHERE "+among.has("host")+" ORDER BY host")
}

// HostsConfiguredByOthers returns the hosts whose present machine another job has configured.
func (r Reader) HostsConfiguredByOthers(ctx context.Context, job int64, among Among) (map[int64]bool, error) {
	return selectMap[int64, bool](ctx, r, "SELECT DISTINCT h.host, TRUE"+hostJobsWithInventories+
		" WHERE h.job <> $1 AND h.at >= h.rebuilt AND (h.applied > h.rebuilt OR h.found IN ('ok', 'drifted')) AND "+currentResult+" AND "+among.has("h.host"), job)
}

// HostFacts returns the named hosts with only Name, Facts and Packages. These are empty unless
// the owner has the same.
func (r Reader) HostFacts(ctx context.Context, owner model.Owner, names []string) (hosts []Host, err error) {
	for batch := range slices.Chunk(names, 100) { // saves round trips, during which other servers cannot write
		f := filter{args: []any{string(owner)}}
		addIn(&f, "name", batch)
		found, err := selectAll(ctx, r, func(rows *sql.Rows, h *Host) error { return rows.Scan(&h.Name, &h.Facts, &h.Packages) },
			`SELECT name, CASE WHEN o.facts = h.facts THEN h.facts ELSE '' END, CASE WHEN o.packages = h.packages THEN h.packages ELSE '' END
			FROM hosts h LEFT JOIN host_owners o ON o.host = h.id AND o.owner = $1`+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, found...)
	}
	return hosts, nil
}

// EnsureHosts returns the ids of hosts in the order of their names, and locks them. It adds those
// that are new.
func (tx *Tx) EnsureHosts(ctx context.Context, names []string, at time.Time) ([]int64, error) {
	ids := make([]int64, 0, len(names))
	for batch := range slices.Chunk(names, 100) {
		if tx.db.pg != nil { // it returns the names as it has stored them
			batch = cleanTexts(batch)
		}
		var f filter
		addIn(&f, "name", batch)
		byName, err := selectMap[string, int64](ctx, tx.Reader, "SELECT name, id FROM hosts"+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		if err := tx.LockHosts(ctx, slices.Collect(maps.Values(byName))...); err != nil {
			return nil, err
		}
		if err := tx.addHosts(ctx, batch, byName, at); err != nil {
			return nil, err
		}
		for _, name := range batch {
			ids = append(ids, byName[name])
		}
	}
	return ids, nil
}

// addHosts adds the hosts that ids lacks to the table and to ids.
func (tx *Tx) addHosts(ctx context.Context, names []string, ids map[string]int64, at time.Time) error {
	args := []any{at.UnixMilli()}
	var rows []string
	for _, name := range names {
		if _, known := ids[name]; !known {
			ids[name] = 0 // a name may be repeated
			args = append(args, name)
			rows = append(rows, "($1, 0, $"+strconv.Itoa(len(args))+")")
		}
	}
	if len(rows) == 0 {
		return nil
	}

	return tx.onHosts(func() (hosts []int, _ error) {
		added, err := selectMap[string, int64](ctx, tx.Reader,
			"INSERT INTO hosts (first_seen, last_seen, name) VALUES "+strings.Join(rows, ", ")+" RETURNING name, id", args...)
		for name, id := range added {
			ids[name], hosts = id, append(hosts, int(id))
			if tx.hosts != nil { // no other transaction can see the row yet
				tx.hosts[id] = true
			}
		}
		return hosts, err
	})
}

// SetHostsSeen records that the hosts of a run answered, with some exceptions.
func (tx *Tx) SetHostsSeen(ctx context.Context, r *IndexedRun, except []int64, at time.Time) error {
	answered := " IN (SELECT host FROM set_hosts WHERE host_set = $2 AND host NOT IN " + idList(except) + ")"
	if err := tx.executeOnDetails(ctx, "UPDATE hosts SET last_seen = $1 WHERE last_seen < $1 AND id"+answered, at.UnixMilli(), r.HostSet); err != nil {
		return err
	}
	return tx.executeOnDetails(ctx, "UPDATE host_owners SET last_seen = $1 WHERE last_seen < $1 AND host"+answered+" AND owner = $3",
		at.UnixMilli(), r.HostSet, string(r.Owner))
}

// SetHostFacts records a host's latest facts.
func (tx *Tx) SetHostFacts(ctx context.Context, owner model.Owner, host, facts, system, kernel string) error {
	return tx.updateHost(ctx, owner, host, "facts = $1, system = $2, kernel = $3", facts, system, kernel)
}

// SetHostPackages records a host's latest package set.
func (tx *Tx) SetHostPackages(ctx context.Context, owner model.Owner, host, set string) error {
	return tx.updateHost(ctx, owner, host, "packages = $1", set)
}

// updateHost sets columns of a host, and of what an owner knows of it.
func (tx *Tx) updateHost(ctx context.Context, owner model.Owner, host, set string, args ...any) error {
	all, own := filter{args: slices.Clip(args)}, filter{args: slices.Clip(args)}
	all.add("name = ?", host)
	own.add("host = (SELECT id FROM hosts WHERE name = ?) AND owner = ?", host, string(owner))
	if err := tx.executeOnDetails(ctx, "UPDATE hosts SET "+set+all.where(), all.args...); err != nil {
		return err
	}
	return tx.executeOnDetails(ctx, "UPDATE host_owners SET "+set+own.where(), own.args...)
}

package store

import (
	"context"
	"database/sql"
	"errors"
	"math"
	"math/rand/v2"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// The table host_changes names the hosts of which a transaction has changed:
//
//   - the name, the groups or the viewers;
//   - the jobs in which it has a current result, or the status there;
//   - anything of a result that is not in sync.
//
// So a reader with a copy of these reads only those hosts again. The rest are details, such as the
// facts of a host and its last run while it stays in sync. A statement that does not name its hosts
// counts for all. It therefore makes the next read slow, but never wrong.

// hostTables have what host_changes is about.
var hostTables = []string{"hosts", "host_groups", "host_owners", "host_jobs", "job_inventories", "departures"}

const (
	// firstHostChangesVersion is the first schema with the table.
	firstHostChangesVersion = 65
	// keptHostChanges bounds the table. A reader that is further behind gets all hosts.
	keptHostChanges = 1000
	// maxChangedHosts bounds the hosts of a change. For more, it takes less time to read all.
	maxChangedHosts = 25_000
)

// changedHosts are the hosts that a transaction has changed so far.
type changedHosts struct {
	all bool
	ids []int
}

// onHosts calls change, whose statements affect only the hosts that it returns. It takes back what
// noteWrite concludes from those statements, which is that all hosts have changed.
func (tx *Tx) onHosts(change func() ([]int, error)) error {
	all := tx.changedHosts.all
	ids, err := change()
	tx.changedHosts = changedHosts{all, append(tx.changedHosts.ids, ids...)}
	return err
}

// executeOnHosts runs a statement that returns the host of each row that it changes.
func (tx *Tx) executeOnHosts(ctx context.Context, statement string, args ...any) error {
	return tx.onHosts(func() ([]int, error) { return selectAll(ctx, tx.Reader, scanValue[int], statement, args...) })
}

// executeOnDetails runs a statement that changes only details of hosts.
func (tx *Tx) executeOnDetails(ctx context.Context, statement string, args ...any) error {
	return tx.onHosts(func() ([]int, error) { return nil, tx.execute(ctx, statement, args...) })
}

// hasChangedHosts reports whether logChangedHosts has something to write.
func (tx *Tx) hasChangedHosts() bool {
	return (tx.changedHosts.all || len(tx.changedHosts.ids) > 0) && tx.db.version >= firstHostChangesVersion
}

// logChangedHosts needs the commit lock. A reader would otherwise miss a transaction that takes its
// version earlier than another one, and commits later.
func (tx *Tx) logChangedHosts(ctx context.Context) error {
	if !tx.hasChangedHosts() {
		return nil
	}
	slices.Sort(tx.changedHosts.ids)
	var hosts string
	if ids := slices.Compact(tx.changedHosts.ids); !tx.changedHosts.all && len(ids) <= maxChangedHosts {
		hosts = record.Ranges(ids)
	}

	nonce := rand.Int64() //nolint:gosec // it is no secret
	version, err := selectValue[int64](ctx, tx.Reader, `INSERT INTO host_changes (version, nonce, hosts)
		SELECT coalesce(max(version), 0) + 1, CAST($1 AS BIGINT), CAST($2 AS TEXT) FROM host_changes RETURNING version`, nonce, hosts)
	if err != nil || version <= keptHostChanges {
		return err
	}
	return tx.execute(ctx, "DELETE FROM host_changes WHERE version <= $1", version-keptHostChanges)
}

// HostsVersion identifies a state of what the index has about hosts. The zero value identifies
// none.
type HostsVersion struct {
	number, nonce int64 // of the latest change, or 0 if there is none
	known         bool
}

// errAllHosts ends the reading of changes that do not name few enough hosts.
var errAllHosts = errors.New("all hosts may have changed")

// HostsChangedSince returns the present version, and the sorted hosts that have changed since an
// earlier one. They are nil, for all hosts, if the database does not have that version,
// as after a restore. Read the rows afterward. It does not depend on the caller's permissions.
func (r Reader) HostsChangedSince(ctx context.Context, since HostsVersion) (HostsVersion, Among, error) {
	ctx = model.Unrestricted(ctx)
	now := HostsVersion{known: true}
	err := r.each(ctx, func(rows *sql.Rows) error { return rows.Scan(&now.number, &now.nonce) },
		"SELECT version, nonce FROM host_changes ORDER BY version DESC LIMIT 1")
	switch {
	case err != nil:
		return HostsVersion{}, nil, err
	case now == since:
		return now, Among{}, nil
	case !since.known:
		return now, nil, nil
	}

	hosts, err := r.hostsChangedBetween(ctx, since, now)
	if errors.Is(err, errAllHosts) {
		return now, nil, nil
	}
	return now, hosts, err
}

func (r Reader) hostsChangedBetween(ctx context.Context, from, to HostsVersion) (Among, error) {
	const maxRead = 10 * maxChangedHosts // the same hosts may change again and again
	var hosts Among
	continues := false // the table has the change after from
	err := r.each(ctx, func(rows *sql.Rows) error {
		v, text := HostsVersion{known: true}, ""
		if err := rows.Scan(&v.number, &v.nonce, &text); err != nil {
			return err
		}
		continues = continues || v == from || (from.number == 0 && v.number == 1)
		if v == from {
			return nil
		}
		if !continues || text == "" || len(hosts) > maxRead {
			return errAllHosts
		}
		for _, id := range record.Numbers(text, math.MaxInt) {
			hosts = append(hosts, int64(id))
		}
		return nil
	}, "SELECT version, nonce, hosts FROM host_changes WHERE version BETWEEN $1 AND $2 ORDER BY version", from.number, to.number)

	slices.Sort(hosts)
	if hosts = slices.Compact(hosts); err == nil && (!continues || len(hosts) > maxChangedHosts) {
		err = errAllHosts
	}
	return hosts, err
}

package store

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// HostScope is the part of the index that UpdateHosts locks.
type HostScope struct {
	Hosts []string
	// Job is the job of the run that is indexed. With WholeJob, the transaction also excludes those
	// of that job on other hosts, so it may decide which hosts the job has.
	Job      string
	WholeJob bool
}

// UpdateHosts is UpdateIndex for a transaction about some hosts. On PostgreSQL, it runs beside
// those about other hosts. do may read and then write the rows of its hosts, and add rows.
//
// do may be called more than once. If it changes another host or calls LockIndex, it is rolled back
// and called again with the whole index locked. If it writes a table of another lock, it is called
// again with that lock too.
func (d *DB) UpdateHosts(ctx context.Context, scope HostScope, do func(*Tx) error) error {
	if d.pg == nil {
		return d.update(ctx, d.write, func(tx *Tx) error { return tx.lockAll(ctx) }, do)
	}

	var last *Tx
	err := d.update(ctx, d.indexing, func(tx *Tx) error { last = tx; return tx.lockScope(ctx, scope) }, do)
	if isConflict(err) || (err != nil && last != nil && last.missed == indexLock) {
		err = d.update(ctx, d.indexing, func(tx *Tx) error { last = tx; return tx.LockIndex(ctx) }, do)
	}
	if err != nil && last != nil && last.missed != noLock {
		err = d.update(ctx, d.write, func(tx *Tx) error { return tx.lockAll(ctx) }, do)
	}
	return err
}

// isConflict reports whether a transaction has failed because another one has added the same rows,
// such as the same new messages in another order.
func isConflict(err error) bool {
	const uniqueViolation, deadlock = "23505", "40P01"
	answer, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (answer.Code == uniqueViolation || answer.Code == deadlock)
}

// lockAll takes the locks of all tables.
func (tx *Tx) lockAll(ctx context.Context) error {
	for l := mainLock; l <= indexLock; l++ {
		if err := tx.lock(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

// lookUpByKey makes PostgreSQL find the rows of hosts by their keys. It would otherwise read whole
// tables, again and again, for a slice that has a twentieth of the fleet.
const lookUpByKey = "SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off"

// lockScope shares the index lock, and locks the job and the rows of the hosts that exist. All
// transactions lock hosts in the order of their names.
func (tx *Tx) lockScope(ctx context.Context, scope HostScope) error {
	lockJob := "pg_advisory_xact_lock"
	if !scope.WholeJob {
		lockJob += "_shared"
		if err := tx.execute(ctx, lookUpByKey); err != nil {
			return err
		}
	}
	if err := tx.execute(ctx, "SELECT pg_advisory_xact_lock_shared($1)", indexLock.key()); err != nil {
		return err
	}
	job := indexLock.key()<<32 | int64(crc32.ChecksumIEEE([]byte(scope.Job)))
	if err := tx.execute(ctx, fmt.Sprintf("SELECT %s($1)", lockJob), job); err != nil {
		return err
	}

	names := cleanTexts(scope.Hosts)
	slices.Sort(names)
	tx.hosts = make(map[int64]bool, len(names))
	for batch := range slices.Chunk(names, 1000) {
		var f filter
		addIn(&f, "name", batch)
		ids, err := selectAll(ctx, tx.Reader, scanValue[int64], "SELECT id FROM hosts"+f.where()+" ORDER BY name FOR UPDATE", f.args...)
		if err != nil {
			return err
		}
		for _, id := range ids {
			tx.hosts[id] = true
		}
	}
	return nil
}

// LockHosts makes sure that no other transaction can change what the index has about some hosts.
// It is LockIndex unless UpdateHosts has locked them.
func (tx *Tx) LockHosts(ctx context.Context, hosts ...int64) error {
	if tx.hosts != nil && !slices.ContainsFunc(hosts, func(id int64) bool { return !tx.hosts[id] }) {
		return nil
	}
	return tx.LockIndex(ctx)
}

package store

import (
	"context"
	"database/sql"
	"fmt"
)

// Reader has the queries that only read. DB runs each on its own, Tx in its transaction. Rows are
// closed before a query returns: a slow client would keep SQLite from merging its log.
// Those of DB return only what the caller may view; see visibility.go.
type Reader struct {
	q  queryer
	db *DB
}

// Tx is a write transaction. Statements that write are its methods.
type Tx struct {
	Reader
	sql *sql.Tx

	held      [commitLock + 1]bool
	hosts     map[int64]bool // those that UpdateHosts has locked; nil unless it shares the index lock
	missed    lock           // the first that could not be taken in order
	unchecked bool           // statements take no locks

	beforeCommit []func(context.Context) error // see atCommit

	// The loss of a transaction with one of the first two counts as a restore; see commits.go.
	changed, audited, notesRestore bool
	// redesired has, by PROJECT/JOB, the hosts whose state of convergence has changed.
	redesired map[string][]string
	written   []string // the tables that it has changed; see stamps.go

	changedHosts changedHosts // see host_changes.go
}

// Update calls do in a transaction, which is committed if do returns nil. It holds the main lock,
// so only one such transaction runs at a time, over all servers, and do may read and then write.
// Enrolled hosts and the index may change meanwhile, until do writes or locks them.
//
// PostgreSQL ends a transaction that sends nothing for idleTimeout, so do must not do slow
// work. If the connection breaks during the commit, Update fails although the transaction may
// have been committed.
func (d *DB) Update(ctx context.Context, do func(*Tx) error) error {
	return d.update(ctx, d.write, func(tx *Tx) error { return tx.lock(ctx, mainLock) }, do)
}

// UpdateEnrolled is Update with the lock of enrolled hosts and their links in place of the main
// lock. do may also write the index and the audit log.
func (d *DB) UpdateEnrolled(ctx context.Context, do func(*Tx) error) error {
	return d.update(ctx, d.enrolling, func(tx *Tx) error { return tx.LockEnrolled(ctx) }, do)
}

// UpdateIndex is Update with the lock of the index in place of the main lock. do may also write
// the audit log.
func (d *DB) UpdateIndex(ctx context.Context, do func(*Tx) error) error {
	return d.update(ctx, d.indexing, func(tx *Tx) error { return tx.LockIndex(ctx) }, do)
}

// UpdateUnlocked is Update, but it takes no lock of any table. It is for
// statements that are correct on their own, such as the renewal of a lease. Their loss counts as a
// restore only if they add to the audit log.
func (d *DB) UpdateUnlocked(ctx context.Context, do func(*Tx) error) error {
	if d.pg == nil {
		return d.noteDamage(d.transact(ctx, d.write, do))
	}
	return d.transact(ctx, d.pg.unlocked, do)
}

// View calls do with a Reader whose queries all see the same state of the database, and only what
// the caller may view. It holds a connection, so do must not query d itself or do slow work.
func (d *DB) View(ctx context.Context, do func(Reader) error) error {
	options, schema := &sql.TxOptions{ReadOnly: true}, "main."
	if d.pg != nil {
		options.Isolation, schema = sql.LevelRepeatableRead, ""
	}
	tx, err := d.read.BeginTx(ctx, options)
	if err != nil {
		return d.noteDamage(fmt.Errorf("reading the database: %w", err))
	}
	defer tx.Rollback() //nolint:errcheck // only read
	return do(Reader{restricting{tx, schema}, d})
}

// update runs a transaction that starts by taking locks, and whose statements take those that they
// need.
func (d *DB) update(ctx context.Context, pool *sql.DB, lock, do func(*Tx) error) error {
	return d.noteDamage(d.transact(ctx, pool, func(tx *Tx) error {
		tx.unchecked = false
		if err := lock(tx); err != nil {
			return err
		}
		if err := markingChanges(ctx, do)(tx); err != nil || tx.missed == noLock {
			return err
		}
		return fmt.Errorf("writing to the database: the transaction went on without the %s lock", tx.missed)
	}))
}

func (d *DB) transact(ctx context.Context, pool *sql.DB, do func(*Tx) error) error {
	if d.pg != nil {
		d.pg.writing.Add(1)
		defer d.pg.writing.Add(-1)
	}
	tx, err := pool.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	defer tx.Rollback() //nolint:errcheck // do's error says more; after a commit it does nothing
	t := &Tx{sql: tx, unchecked: true}
	t.Reader = Reader{locking{t}, d}
	if err := do(t); err != nil {
		return err
	}
	if err := t.refreshDesired(ctx); err != nil {
		return err
	}
	if err := t.commit(ctx); err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	return nil
}

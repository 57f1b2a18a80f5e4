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

	// The loss of a transaction with one of the first two counts as a restore; see commits.go.
	changed, audited, notesRestore bool
	// redesired has, by PROJECT/JOB, the hosts whose state of convergence has changed.
	redesired map[string][]string
}

// Update calls do in a transaction, which is committed if do returns nil. Only one such
// transaction runs at a time, over all servers, so do may read and then write.
//
// PostgreSQL ends a transaction that sends nothing for idleTimeout, so do must not do slow
// work. If the connection breaks during the commit, Update fails although the transaction may
// have been committed.
func (d *DB) Update(ctx context.Context, do func(*Tx) error) error {
	return d.noteDamage(d.transact(ctx, d.write, func(tx *Tx) error {
		if d.pg != nil {
			if err := d.pg.lock(ctx, tx.sql); err != nil {
				return fmt.Errorf("writing to the database: %w", err)
			}
		}
		return markingChanges(ctx, do)(tx)
	}))
}

// UpdateUnlocked is Update, but on PostgreSQL it does not wait for other writers. It is for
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

func (d *DB) transact(ctx context.Context, pool *sql.DB, do func(*Tx) error) error {
	tx, err := pool.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	defer tx.Rollback() //nolint:errcheck // do's error says more; after a commit it does nothing
	t := &Tx{Reader: Reader{tx, d}, sql: tx}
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

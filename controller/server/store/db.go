// Package store is the database of the server: SQLite in one file, or PostgreSQL, which
// several servers can share. Packages that keep something there write their own SQL; the
// tables are made by the files in migrations.
//
// The SQL is what both engines have in common: BIGINT, times as milliseconds since 1970,
// $1 for arguments, numbered in the order in which they first appear. Text sorts by its
// bytes on both.
package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// ErrUnavailable says that PostgreSQL does not answer. The store reconnects by itself.
var ErrUnavailable = errors.New("the database does not answer")

// DB is an open database.
type DB struct {
	Reader
	write, read *sql.DB   // write has one connection
	path        string    // of SQLite
	pg          *postgres // nil with SQLite
	topics      topics
	health      health
}

// Close closes the database.
func (d *DB) Close() error {
	d.health.stop()
	var err error
	if d.pg != nil {
		err = d.pg.close()
	}
	return errors.Join(err, d.read.Close(), d.write.Close())
}

// Shared tells whether this is PostgreSQL, which other servers may use at the same time.
func (d *DB) Shared() bool { return d.pg != nil }

// Read runs queries. Rows are read and closed before anything is sent to a client: a
// slow one would keep the log of changes from being merged.
func (d *DB) Read() *sql.DB { return d.read }

// Write runs do in a transaction, which is kept if do returns nil. Only one such
// transaction runs at a time, over all servers, so do may read and then write.
//
// PostgreSQL ends a transaction that sends nothing for idleTimeout, so do must not do slow
// work. If the connection breaks during the commit, Write fails though the transaction may
// have been kept.
func (d *DB) Write(ctx context.Context, do func(tx *sql.Tx) error) error {
	if d.pg == nil {
		return transact(ctx, d.write, do)
	}
	return transact(ctx, d.write, func(tx *sql.Tx) error {
		if err := d.pg.lock(ctx, tx); err != nil {
			return fmt.Errorf("writing to the database: %w", err)
		}
		return do(tx)
	})
}

// WriteUnlocked is Write, but on PostgreSQL it does not wait for other writers. It is for
// statements that are correct by themselves, such as the renewal of a lease.
func (d *DB) WriteUnlocked(ctx context.Context, do func(tx *sql.Tx) error) error {
	if d.pg == nil {
		return transact(ctx, d.write, do)
	}
	return transact(ctx, d.pg.unlocked, do)
}

func transact(ctx context.Context, db *sql.DB, do func(tx *sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	defer tx.Rollback() //nolint:errcheck // do's error says more; after a commit it does nothing
	if err := do(tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	return nil
}

// NowSQL is an SQL expression for the database's clock, in milliseconds since 1970.
func (d *DB) NowSQL() string {
	if d.pg != nil {
		return "CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT)"
	}
	return "CAST(unixepoch('subsec') * 1000 AS BIGINT)"
}

// Now reads the database's clock, which is the same for all servers.
func (d *DB) Now(ctx context.Context) (time.Time, error) {
	var ms int64
	if err := d.read.QueryRowContext(ctx, "SELECT "+d.NowSQL()).Scan(&ms); err != nil {
		return time.Time{}, fmt.Errorf("reading the clock of the database: %w", err)
	}
	return time.UnixMilli(ms), nil
}

// Down tells whether PostgreSQL has stopped answering, and when. Meanwhile all calls fail at
// once with ErrUnavailable.
func (d *DB) Down() (since time.Time, down bool) {
	if d.pg != nil {
		if o := d.pg.outage.Load(); o != nil {
			return o.since, true
		}
	}
	return time.Time{}, false
}

// Size is how many bytes the database takes on disk, 0 if that is not known.
func (d *DB) Size(ctx context.Context) int64 {
	if d.pg == nil {
		return d.fileSize()
	}
	var size int64
	_ = d.read.QueryRowContext(ctx, "SELECT pg_database_size(current_database())").Scan(&size) // 0 then
	return size
}

// PoolsForTests returns the connection pools. Only package storetest calls it.
func (d *DB) PoolsForTests() (read, write *sql.DB) { return d.read, d.write }

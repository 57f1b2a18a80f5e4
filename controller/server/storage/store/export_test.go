package store

import (
	"context"
	"database/sql"
)

// Write is Update for tests that send their own statements.
func (d *DB) Write(ctx context.Context, do func(*sql.Tx) error) error {
	return d.Update(ctx, func(tx *Tx) error { return do(tx.sql) })
}

// Read returns the pool of readers.
func (d *DB) Read() *sql.DB { return d.read }

// Helpers for tests that send their own queries.
var Each, Strings = eachRow, queryStrings

// OpenAt is Open with the migrations up to a version.
var OpenAt = openAt

// MigratePostgresTo applies the migrations up to a version, without any check.
func MigratePostgresTo(ctx context.Context, db *sql.DB, version int64) error {
	m, err := postgresMigrator(db)
	if err == nil {
		_, err = m.migrateTo(ctx, version)
	}
	return err
}

// AtCommit is atCommit.
func (tx *Tx) AtCommit(do func(context.Context) error) { tx.atCommit(do) }

// LatestCommit returns the highest ID of the table commits.
func (tx *Tx) LatestCommit(ctx context.Context) (int64, error) {
	return selectValue[int64](ctx, tx.Reader, "SELECT max(id) FROM commits")
}

// UnlockedWriters is how many transactions of UpdateUnlocked PostgreSQL runs at a time.
const UnlockedWriters = unlockedWriters

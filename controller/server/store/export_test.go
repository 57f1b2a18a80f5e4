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

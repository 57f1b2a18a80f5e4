package store

import (
	"context"
	"database/sql"
)

// Reader has the queries that only read. DB runs each on its own, Tx in its transaction.
type Reader struct {
	q  Queryer
	db *DB
}

// Tx is a write transaction. Statements that write are its methods.
type Tx struct {
	Reader
	SQL *sql.Tx
}

// Update calls do in a transaction, with the guarantees of Write.
func (d *DB) Update(ctx context.Context, do func(*Tx) error) error {
	return d.noteDamage(d.Write(ctx, func(tx *sql.Tx) error { return do(d.Wrap(tx)) }))
}

// Wrap returns the Tx of a transaction that Write started.
func (d *DB) Wrap(tx *sql.Tx) *Tx { return &Tx{Reader{tx, d}, tx} }

// UpdateUnlocked is Update with the guarantees of WriteUnlocked.
func (d *DB) UpdateUnlocked(ctx context.Context, do func(*Tx) error) error {
	return d.WriteUnlocked(ctx, func(tx *sql.Tx) error { return do(d.Wrap(tx)) })
}

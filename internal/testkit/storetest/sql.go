package storetest

import (
	"context"
	"database/sql"
	"testing"

	"volant/controller/server/storage/store"
)

// Exec runs a statement that writes. It fails the test on an error.
func Exec(t testing.TB, db *store.DB, statement string, args ...any) {
	t.Helper()
	_, write := db.PoolsForTests()
	_, err := write.ExecContext(context.WithoutCancel(t.Context()), statement, args...)
	check(t, err)
	check(t, db.StampForTests(context.WithoutCancel(t.Context()), statement))
}

// Value returns the result of a query with one row and one column.
func Value[T any](t testing.TB, db *store.DB, query string, args ...any) (value T) {
	t.Helper()
	read, _ := db.PoolsForTests()
	check(t, read.QueryRowContext(context.WithoutCancel(t.Context()), query, args...).Scan(&value))
	return value
}

// Column returns the results of a query with one column.
func Column[T any](t testing.TB, db *store.DB, query string, args ...any) (values []T) {
	t.Helper()
	Query(t, db, func(r *sql.Rows) error {
		values = append(values, *new(T))
		return r.Scan(&values[len(values)-1])
	}, query, args...)
	return values
}

// Query calls scan for each row of a query.
func Query(t testing.TB, db *store.DB, scan func(*sql.Rows) error, query string, args ...any) {
	t.Helper()
	read, _ := db.PoolsForTests()
	rows, err := read.QueryContext(context.WithoutCancel(t.Context()), query, args...)
	check(t, err)
	defer func() { check(t, rows.Close()) }()
	for rows.Next() {
		check(t, scan(rows))
	}
	check(t, rows.Err())
}

// Blocks reports whether a transaction on PostgreSQL waits for another one, such as tx. It sends
// a query in tx, which PostgreSQL would otherwise end as idle.
func Blocks(t testing.TB, db *store.DB, tx *store.Tx) bool {
	t.Helper()
	_, err := tx.LatestRestore(t.Context())
	check(t, err)
	return Value[bool](t, db, `SELECT EXISTS (SELECT 1 FROM pg_stat_activity
		WHERE datname = current_database() AND cardinality(pg_blocking_pids(pid)) > 0)`)
}

package store

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// selectAll returns the rows of a query.
func selectAll[T any](ctx context.Context, r Reader, scan func(*sql.Rows, *T) error, query string, args ...any) (out []T, err error) {
	err = eachRow(ctx, r.q, func(rows *sql.Rows) error {
		out = append(out, *new(T))
		return scan(rows, &out[len(out)-1])
	}, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the database: %w", r.db.noteDamage(err))
	}
	return out, nil
}

// selectOne returns the first row of a query, or nil.
func selectOne[T any](ctx context.Context, r Reader, scan func(*sql.Rows, *T) error, query string, args ...any) (*T, error) {
	found, err := selectAll(ctx, r, scan, query, args...)
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], nil
}

func scanValue[T any](rows *sql.Rows, value *T) error { return rows.Scan(value) }

// selectValue returns the first result of a query with one column, or the zero value.
func selectValue[T any](ctx context.Context, r Reader, query string, args ...any) (value T, err error) {
	found, err := selectOne(ctx, r, scanValue[T], query, args...)
	if found != nil {
		value = *found
	}
	return value, err
}

// execute runs a statement.
func (tx *Tx) execute(ctx context.Context, statement string, args ...any) error {
	_, err := tx.modifies(ctx, statement, args...)
	return err
}

// modifies runs a statement and reports whether it affected a row.
func (tx *Tx) modifies(ctx context.Context, statement string, args ...any) (bool, error) {
	result, err := tx.sql.ExecContext(ctx, statement, args...)
	if err != nil {
		return false, fmt.Errorf("writing to the database: %w", err)
	}
	n, err := result.RowsAffected()
	return n > 0, err
}

// unixMillis scans a stored time into a time.Time. 0 is the zero time.
type unixMillis struct{ t *time.Time }

// Scan implements sql.Scanner.
func (m unixMillis) Scan(value any) error {
	var ms sql.NullInt64
	err := ms.Scan(value)
	if *m.t = (time.Time{}); ms.Int64 != 0 {
		*m.t = time.UnixMilli(ms.Int64)
	}
	return err
}

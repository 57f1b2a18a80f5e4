package store

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// selectAll returns the rows of a query.
func selectAll[T any](ctx context.Context, r Reader, scan func(*sql.Rows, *T) error, query string, args ...any) (out []T, err error) {
	err = Each(ctx, r.q, func(rows *sql.Rows) error {
		out = append(out, *new(T))
		return scan(rows, &out[len(out)-1])
	}, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the database: %w", err)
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

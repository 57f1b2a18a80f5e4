package store

import (
	"context"
	"database/sql"
	"errors"
)

// queryer is a database or a transaction.
type queryer interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// eachRow runs a query and calls scan for each row.
func eachRow(ctx context.Context, q queryer, scan func(*sql.Rows) error, query string, args ...any) (err error) {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// queryStrings runs a query that has one column.
func queryStrings(ctx context.Context, q queryer, query string, args ...any) ([]string, error) {
	var out []string
	err := eachRow(ctx, q, func(r *sql.Rows) error {
		out = append(out, "")
		return r.Scan(&out[len(out)-1])
	}, query, args...)
	return out, err
}

// like is the SQL operator that matches a pattern and ignores the case of ASCII letters.
func (d *DB) like() string {
	if d.pg != nil {
		return "ILIKE"
	}
	return "LIKE"
}

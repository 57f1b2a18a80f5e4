package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// each calls scan for each row of a query.
func (r Reader) each(ctx context.Context, scan func(*sql.Rows) error, query string, args ...any) error {
	count := 0
	counting := func(rows *sql.Rows) error {
		count++
		return scan(rows)
	}
	if err := eachRow(ctx, r.q, counting, query, args...); err != nil {
		return fmt.Errorf("reading the database: %w", r.db.noteDamage(err))
	}
	noteRead(ctx, query, count)
	if in, isTx := r.q.(locking); isTx && count > 0 { // it may write, with RETURNING
		in.tx.noteWrite(query)
	}
	return nil
}

// selectAll returns the rows of a query.
func selectAll[T any](ctx context.Context, r Reader, scan func(*sql.Rows, *T) error, query string, args ...any) (out []T, err error) {
	err = r.each(ctx, func(rows *sql.Rows) error {
		out = append(out, *new(T))
		return scan(rows, &out[len(out)-1])
	}, query, args...)
	if err != nil {
		return nil, err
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
	if err := tx.lockFor(ctx, statement); err != nil {
		return false, err
	}
	result, err := tx.sql.ExecContext(ctx, statement, args...)
	if err != nil {
		return false, fmt.Errorf("writing to the database: %w", err)
	}
	n, err := result.RowsAffected()
	if n > 0 {
		tx.noteWrite(statement)
	}
	return n > 0, err
}

// ensureRow returns the id that find selects. If there is none, it runs insert, which takes the
// arguments of find and some more. Another transaction may be adding the same row.
func (tx *Tx) ensureRow(ctx context.Context, find, insert string, key []any, more ...any) (id int64, added bool, err error) {
	if id, err = selectValue[int64](ctx, tx.Reader, find, key...); id != 0 || err != nil {
		return id, false, err
	}
	id, err = selectValue[int64](ctx, tx.Reader, insert+" ON CONFLICT DO NOTHING RETURNING id", slices.Concat(key, more)...)
	if id != 0 || err != nil {
		return id, err == nil, err
	}
	id, err = selectValue[int64](ctx, tx.Reader, find, key...)
	return id, false, err
}

// unixMillis scans a stored time into a time.Time. 0 is the zero time.
type unixMillis struct{ t *time.Time }

// Scan implements sql.Scanner.
func (m unixMillis) Scan(value any) error {
	var ms sql.NullInt64
	err := ms.Scan(value)
	*m.t = (time.Time{})
	if ms.Int64 != 0 {
		*m.t = time.UnixMilli(ms.Int64)
	}
	return err
}

// selectKeyed returns the rows of a query as a map. scan reads the key and the value of a row.
func selectKeyed[K comparable, V any](ctx context.Context, r Reader, scan func(*sql.Rows, *K, *V) error, query string, args ...any) (map[K]V, error) {
	out := map[K]V{}
	err := r.each(ctx, func(rows *sql.Rows) error {
		var key K
		var value V
		err := scan(rows, &key, &value)
		out[key] = value
		return err
	}, query, args...)
	return out, err
}

// selectMap returns the rows of a query with two columns, by the first.
func selectMap[K comparable, V any](ctx context.Context, r Reader, query string, args ...any) (map[K]V, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, key *K, value *V) error { return rows.Scan(key, value) }, query, args...)
}

// executeAll runs statements that take the same arguments, until one fails.
func (tx *Tx) executeAll(ctx context.Context, statements []string, args ...any) error {
	for _, statement := range statements {
		if err := tx.execute(ctx, statement, args...); err != nil {
			return err
		}
	}
	return nil
}

// jsonColumn scans a column of JSON into a pointer.
type jsonColumn struct{ into any }

// Scan implements sql.Scanner.
func (c jsonColumn) Scan(value any) error {
	var text sql.NullString
	if err := text.Scan(value); err != nil {
		return err
	}
	return json.Unmarshal([]byte(text.String), c.into)
}

// scanJSON scans a row whose only column is JSON.
func scanJSON[T any](rows *sql.Rows, into *T) error { return rows.Scan(jsonColumn{into}) }

// millis scans a duration in milliseconds.
type millis struct{ into *time.Duration }

// Scan implements sql.Scanner.
func (c millis) Scan(value any) error {
	var n sql.NullInt64
	err := n.Scan(value)
	*c.into = time.Duration(n.Int64) * time.Millisecond
	return err
}

package storetest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"volant/controller/server/storage/store"
)

// CacheReads makes the SQLite database at path answer a repeated query from memory until the next
// commit. The results stay the same. It is for simulations, whose servers poll thousands of times.
func CacheReads(t *testing.T, db *store.DB, path string) {
	t.Helper()
	read, _ := db.PoolsForTests()
	index, err := os.Open(path + "-shm")
	if err != nil {
		t.Fatal(err)
	}
	c := &readCache{source: read, index: index}
	c.replay = sql.OpenDB(replayer{})
	t.Cleanup(func() {
		if err := errors.Join(c.replay.Close(), index.Close()); err != nil {
			t.Error(err)
		}
	})
	db.ReadThroughForTests(c)
}

// walHeader is the header of SQLite's WAL index. Each commit of any connection changes it; see
// https://sqlite.org/walformat.html.
type walHeader [48]byte

// readCache has the results of queries since the last commit.
type readCache struct {
	source, replay *sql.DB
	index          *os.File

	mu      sync.Mutex
	version walHeader
	results map[string]*result // by query and arguments
}

// QueryRowContext runs a query without the cache.
func (c *readCache) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	return c.source.QueryRowContext(ctx, query, args...)
}

// QueryContext runs a query, unless its result is known.
func (c *readCache) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	key, ok := keyOf(query, args)
	readsClock := strings.Contains(query, "unixepoch")
	if !ok || readsClock || ctx.Err() != nil {
		return c.source.QueryContext(ctx, query, args...)
	}

	ctx = context.WithoutCancel(ctx) // otherwise each query starts goroutines
	r, err := c.result(key, func() (*result, error) { return readResult(ctx, c.source, query, args) })
	if err != nil {
		return nil, err
	}
	return c.replay.QueryContext(ctx, "", r)
}

// result reads the version first, so that no result is older than the version that it is kept for.
func (c *readCache) result(key string, read func() (*result, error)) (*result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var version walHeader
	if _, err := c.index.ReadAt(version[:], 0); err != nil {
		return nil, fmt.Errorf("reading the WAL index: %w", err)
	}
	if version != c.version {
		c.version, c.results = version, map[string]*result{}
	}
	results := c.results
	if r := results[key]; r != nil {
		return r, nil
	}

	c.mu.Unlock() // the query may wait for a connection
	r, err := read()
	c.mu.Lock()
	if err == nil {
		results[key] = r
	}
	return r, err
}

// keyOf identifies a query. It reports false if an argument is not a plain value.
func keyOf(query string, args []any) (string, bool) {
	var key []byte
	for _, arg := range args {
		value, err := driver.DefaultParameterConverter.ConvertValue(arg)
		if err != nil {
			return "", false
		}
		key = fmt.Appendf(key, "\x00%T %#[1]v", value)
	}
	return query + string(key), true
}

// result has all rows of a query. It is never modified.
type result struct {
	columns []string
	rows    [][]any
}

func readResult(ctx context.Context, db *sql.DB, query string, args []any) (_ *result, err error) {
	rows, err := db.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	r := &result{}
	if r.columns, err = rows.Columns(); err != nil {
		return nil, err
	}
	into := make([]any, len(r.columns))
	for rows.Next() {
		row := make([]any, len(into))
		for i := range row {
			into[i] = &row[i]
		}
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		r.rows = append(r.rows, row)
	}
	return r, rows.Err()
}

// replayer is a driver whose queries return the *result that is their only argument.
type replayer struct{}

// Connect implements driver.Connector.
func (r replayer) Connect(context.Context) (driver.Conn, error) { return r, nil }

// Driver implements driver.Connector.
func (r replayer) Driver() driver.Driver { return r }

// Open implements driver.Driver.
func (r replayer) Open(string) (driver.Conn, error) { return r, nil }

// Prepare implements driver.Conn.
func (replayer) Prepare(string) (driver.Stmt, error) { return nil, errors.ErrUnsupported }

// Begin implements driver.Conn.
func (replayer) Begin() (driver.Tx, error) { return nil, errors.ErrUnsupported }

// Close implements driver.Conn.
func (replayer) Close() error { return nil }

// CheckNamedValue implements driver.NamedValueChecker.
func (replayer) CheckNamedValue(*driver.NamedValue) error { return nil }

// QueryContext implements driver.QueryerContext.
func (replayer) QueryContext(_ context.Context, _ string, args []driver.NamedValue) (driver.Rows, error) {
	return &cursor{*args[0].Value.(*result)}, nil
}

// cursor has the remaining rows of a result.
type cursor struct{ result }

// Columns implements driver.Rows.
func (c *cursor) Columns() []string { return c.columns }

// Close implements driver.Rows.
func (*cursor) Close() error { return nil }

// Next implements driver.Rows.
func (c *cursor) Next(into []driver.Value) error {
	if len(c.rows) == 0 {
		return io.EOF
	}
	for i, value := range c.rows[0] {
		into[i] = value
	}
	c.rows = c.rows[1:]
	return nil
}

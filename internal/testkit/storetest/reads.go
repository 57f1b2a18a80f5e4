package storetest

import (
	"context"
	"database/sql"
	"sync"

	"volant/controller/server/storage/store"
)

// Reads has the queries that were made outside transactions with its context.
type Reads struct {
	source *sql.DB

	mu      sync.Mutex
	queries []string
}

// RecordReads records the queries of a database that use the returned context.
func RecordReads(ctx context.Context, db *store.DB) (context.Context, *Reads) {
	read, _ := db.PoolsForTests()
	r := &Reads{source: read}
	db.ReadThroughForTests(r)
	return context.WithValue(ctx, r, true), r
}

// Take returns the queries since its last call.
func (r *Reads) Take() (queries []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	queries, r.queries = r.queries, nil
	return queries
}

func (r *Reads) add(ctx context.Context, query string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx.Value(r) != nil {
		r.queries = append(r.queries, query)
	}
}

// QueryRowContext records a query and runs it.
func (r *Reads) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	r.add(ctx, query)
	return r.source.QueryRowContext(ctx, query, args...)
}

// QueryContext records a query and runs it.
func (r *Reads) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	r.add(ctx, query)
	return r.source.QueryContext(ctx, query, args...)
}

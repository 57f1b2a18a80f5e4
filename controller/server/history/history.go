// Package history answers what ran on which host, when, and what came of it. The truth
// are the records of runs; what is kept in the database is an index of them, which can
// be made again.
//
//	Add      puts a record into the index
//	Runs     lists runs
//	Fleet    is how all hosts are, and what needs a look
//	Host     is what is known of one host
//	Search   finds hosts, runs, tasks, messages, packages and commits
package history

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"volant/controller/record"
	"volant/controller/server/archive"
	"volant/controller/server/store"
)

// History is the index of the records in a directory.
type History struct {
	db      *store.DB
	records record.Dir
	archive *archive.Archive // nil with SQLite
	// Changes counts those of the index.
	Changes  Counter
	projects Projects
	fleet    fleetCache
}

// Projects is what the index needs from the projects of a server.
type Projects struct {
	// Own reports whether the server runs a job. A run that is sent under its name counts as another job.
	Own func(job string) bool
	// Facts fetches the facts that a record names.
	Facts func(r *record.Report)
}

// New makes the index of a directory of records, for a server without projects.
func New(db *store.DB, records record.Dir) *History { return NewWithProjects(db, records, Projects{}) }

// NewWithProjects makes the index of a directory of records.
func NewWithProjects(db *store.DB, records record.Dir, projects Projects) *History {
	h := &History{db: db, records: records, projects: projects}
	if db.Shared() {
		h.share()
	}
	return h
}

// Records is the directory that this server's runs write to. Record finds those of all servers.
func (h *History) Records() record.Dir { return h.records }

// write runs do in a transaction, and notes that something changed.
func (h *History) write(ctx context.Context, do func(tx *sql.Tx) error) error {
	defer h.Changes.Add()
	return h.db.Write(ctx, do)
}

// rows runs a query and gives each row to scan.
func rows(ctx context.Context, q queryer, scan func(*sql.Rows) error, query string, args ...any) error {
	if err := store.Each(ctx, q, scan, query, args...); err != nil {
		return fmt.Errorf("reading the database: %w", err)
	}
	return nil
}

type queryer = store.Queryer

// one reads a single value; missing is its zero.
func one[T any](ctx context.Context, q queryer, query string, args ...any) (T, error) {
	var v T
	err := q.QueryRowContext(ctx, query, args...).Scan(&v)
	if errors.Is(err, sql.ErrNoRows) {
		return v, nil
	}
	if err != nil {
		return v, fmt.Errorf("reading the database: %w", err)
	}
	return v, nil
}

// execute runs a statement.
func execute(ctx context.Context, tx *sql.Tx, query string, args ...any) error {
	if _, err := tx.ExecContext(ctx, query, args...); err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	return nil
}

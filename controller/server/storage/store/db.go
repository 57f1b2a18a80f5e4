package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"volant/controller/server/model"
)

// ErrUnavailable says that PostgreSQL does not answer. The store reconnects by itself.
var ErrUnavailable = errors.New("the database is unavailable")

// DB is an open database.
type DB struct {
	Reader
	read *sql.DB
	// Each of these has one connection. With SQLite, they are the same pool.
	write, enrolling, indexing *sql.DB

	path    string    // of SQLite
	pg      *postgres // nil with SQLite
	version int64     // of the schema when it was opened
	topics  topics
	health  health
	marker  marker

	outlines *lru.Cache[string, []model.Stage] // see PipelineOutline
}

// Close closes the database.
func (d *DB) Close() error {
	d.health.stop()
	var err error
	if d.pg != nil {
		err = errors.Join(d.pg.close(), d.enrolling.Close(), d.indexing.Close())
	}
	return errors.Join(err, d.read.Close(), d.write.Close())
}

// Shared reports whether this is PostgreSQL, which other servers may use at the same time.
func (d *DB) Shared() bool { return d.pg != nil }

const postgresNow = "CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT)"

// nowSQL is an SQL expression for the database's clock, in milliseconds since 1970.
func (d *DB) nowSQL() string {
	if d.pg != nil {
		return postgresNow
	}
	return "CAST(unixepoch('subsec') * 1000 AS BIGINT)"
}

// Now reads the database's clock, which is the same for all servers.
func (d *DB) Now(ctx context.Context) (time.Time, error) {
	var ms int64
	if err := d.read.QueryRowContext(ctx, "SELECT "+d.nowSQL()).Scan(&ms); err != nil {
		return time.Time{}, fmt.Errorf("reading the clock of the database: %w", err)
	}
	return time.UnixMilli(ms), nil
}

// Down reports whether PostgreSQL has stopped answering, and when. Meanwhile all calls fail at
// once with ErrUnavailable.
func (d *DB) Down() (since time.Time, down bool) {
	if d.pg != nil {
		if o := d.pg.outage.Load(); o != nil {
			return o.since, true
		}
	}
	return time.Time{}, false
}

// Size is how many bytes the database takes on disk, 0 if that is not known.
func (d *DB) Size(ctx context.Context) int64 {
	if d.pg == nil {
		return d.fileSize()
	}
	var size int64
	_ = d.read.QueryRowContext(ctx, "SELECT pg_database_size(current_database())").Scan(&size) // 0 then
	return size
}

// PoolsForTests returns the connection pools. Only package storetest calls it.
func (d *DB) PoolsForTests() (read, write *sql.DB) { return d.read, d.write }

// ReadThroughForTests sends the queries outside transactions to q. Only package storetest calls it.
func (d *DB) ReadThroughForTests(q queryer) { d.q = restricting{q, "main."} }

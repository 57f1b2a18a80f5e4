package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"volant/internal/panics"
)

const (
	// idleTimeout is how long a frozen or cut-off server can hold locks.
	idleTimeout = 3 * time.Second
	// connectTimeout bounds connecting to one address, and a ping.
	connectTimeout = 3 * time.Second
	// statementTimeout bounds every statement, with the reading of its rows.
	statementTimeout = 30 * time.Second

	postgresReaders = 8
	unlockedWriters = 3
)

// postgres is what only this engine needs.
type postgres struct {
	hosts    []*pgx.ConnConfig
	primary  atomic.Pointer[pgx.ConnConfig] // the one of hosts that is in use
	unlocked *sql.DB
	leases   *sql.DB // see DB.updateLease
	sockets  sockets
	outage   atomic.Pointer[outage] // nil: it answers
	writing  atomic.Int32           // the transactions in progress
	stop     context.CancelFunc
	running  panics.Group
}

// Connect opens the PostgreSQL database at a URL, and brings its tables up to date. A
// password that is not empty replaces that of the URL. No error contains either.
// While an older server is running, it changes nothing and returns ErrOtherRelease.
func Connect(ctx context.Context, url, password string) (*DB, error) {
	p := &postgres{}
	var err error
	if p.hosts, err = parseURL(url, password, p.sockets.dial); err != nil {
		return nil, err
	}
	conn, err := p.subscribe(ctx)
	if err != nil {
		return nil, fmt.Errorf("opening the database %s: %w", databaseName(p.hosts[0]), unavailable(err))
	}
	version, err := p.migrate(ctx)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("opening the database %s: %w", databaseName(p.primary.Load()), err), conn.Close(ctx))
	}
	p.unlocked, p.leases = p.pool(unlockedWriters, ""), p.pool(1, "")
	d := &DB{pg: p, version: version, read: p.pool(postgresReaders, readOnlySettings)}
	// With one connection each, a frozen server has few transactions that wait for a lock.
	d.write, d.enrolling, d.indexing = p.pool(1, ""), p.pool(1, ""), p.pool(1, "")
	d.outlines = newOutlines()
	d.Reader = Reader{restricting{d.read, ""}, d}
	d.topics.sender, d.topics.queued = rand.Text(), make(chan struct{}, 1)
	ctx, p.stop = context.WithCancel(context.WithoutCancel(ctx))
	p.running.Log = slog.Default()
	p.running.Loop(ctx, func(ctx context.Context) { d.monitor(ctx, conn) }) // ends with Close
	p.running.Loop(ctx, d.publish)                                          // ends with Close
	return d, nil
}

// pool makes connections with timeouts and further settings.
func (p *postgres) pool(size int, settings string) *sql.DB {
	db := sql.OpenDB(connector{p, timeoutSettings() + settings, deadlines{}})
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	return db
}

// unbounded makes connections without timeouts, for migrations and copies of the whole
// database.
func (p *postgres) unbounded() *sql.DB {
	return sql.OpenDB(connector{pg: p})
}

func (p *postgres) close() error {
	p.stop()
	p.running.Wait()
	return errors.Join(p.unlocked.Close(), p.leases.Close())
}

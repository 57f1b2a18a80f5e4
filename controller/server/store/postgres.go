package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

const (
	// idleTimeout is how long a frozen or cut-off server can hold locks.
	idleTimeout = 3 * time.Second
	// connectTimeout bounds connecting to one address, and a ping.
	connectTimeout = 3 * time.Second
	// statementTimeout bounds every statement, with the reading of its rows.
	statementTimeout = 30 * time.Second

	postgresReaders = 8
	unlockedWriters = 4

	// writeLock is the advisory lock of Write.
	writeLock = 0x766f6c61
)

// postgres is what only this engine needs.
type postgres struct {
	config   *pgx.ConnConfig
	unlocked *sql.DB
	sockets  sockets
	outage   atomic.Pointer[outage] // nil: it answers
	waiting  atomic.Bool            // Write waits for its lock
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// Connect opens the PostgreSQL database at a URL, and brings its tables up to date. A
// password that is not empty replaces that of the URL. No error contains either.
func Connect(ctx context.Context, url, password string) (*DB, error) {
	config, err := parseURL(url, password)
	if err != nil {
		return nil, err
	}
	p := &postgres{config: config}
	config.DialFunc = p.sockets.dial
	name := net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port))) + "/" + config.Database
	if err := p.migrate(ctx); err != nil {
		return nil, fmt.Errorf("opening the database %s: %w", name, err)
	}
	conn, err := p.subscribe(ctx)
	if err != nil {
		return nil, fmt.Errorf("opening the database %s: %w", name, err)
	}
	p.unlocked = p.pool(unlockedWriters, false)
	// With one connection, a frozen server is in the queue for the write lock only once.
	d := &DB{pg: p, write: p.pool(1, false), read: p.pool(postgresReaders, true)}
	d.Reader = Reader{d.read, d}
	d.topics.sender, d.topics.queued = rand.Text(), make(chan struct{}, 1)
	ctx, p.stop = context.WithCancel(context.WithoutCancel(ctx))
	p.running.Go(func() { d.monitor(ctx, conn) }) // ends with Close
	p.running.Go(func() { d.publish(ctx) })       // ends with Close
	return d, nil
}

func parseURL(url, password string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(url)
	if err != nil { // its text repeats the URL
		return nil, errors.New("database: the URL is not valid, or names a certificate or key that cannot be read")
	}
	if password != "" {
		config.Password = password
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "volant"
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.RuntimeParams["default_transaction_isolation"] = "read committed" // Write must see what came while it waited
	config.RuntimeParams["jit"] = "off"                                      // compiling takes longer than any query of a page
	config.RuntimeParams["tcp_keepalives_idle"] = "10"                       // connections of a dead machine end within 25 s
	config.RuntimeParams["tcp_keepalives_interval"] = "5"
	config.RuntimeParams["tcp_keepalives_count"] = "3"
	return config, nil
}

// pool makes connections with timeouts.
func (p *postgres) pool(size int, readOnly bool) *sql.DB {
	config := p.config.Copy()
	config.Tracer = deadlines{}
	config.RuntimeParams["statement_timeout"] = strconv.FormatInt(statementTimeout.Milliseconds(), 10)
	config.RuntimeParams["idle_in_transaction_session_timeout"] = strconv.FormatInt(idleTimeout.Milliseconds(), 10)
	if readOnly {
		config.RuntimeParams["default_transaction_read_only"] = "on"
	}
	db := sql.OpenDB(connector{stdlib.GetConnector(*config), p})
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	return db
}

// unbounded makes connections without timeouts, for migrations and copies of the whole
// database.
func (p *postgres) unbounded() *sql.DB {
	return sql.OpenDB(connector{stdlib.GetConnector(*p.config), p})
}

// lock waits until tx is the only writer.
func (p *postgres) lock(ctx context.Context, tx *sql.Tx) error {
	p.waiting.Store(true)
	defer p.waiting.Store(false)
	_, err := tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock($1)", writeLock)
	return err
}

func (p *postgres) close() error {
	p.stop()
	p.running.Wait()
	return p.unlocked.Close()
}

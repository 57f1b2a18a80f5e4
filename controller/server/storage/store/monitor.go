package store

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"volant/internal/wait"
)

const (
	pingInterval      = time.Second
	reconnectInterval = 250 * time.Millisecond
)

// outage is a time in which PostgreSQL does not answer, or is read-only.
type outage struct {
	since time.Time
	err   error
}

// subscribe opens the connection that receives notifications.
func (p *postgres) subscribe(ctx context.Context) (*pgx.Conn, error) {
	conn, err := p.connectPrimary(ctx)
	if err != nil {
		return nil, err
	}
	if err := requireSessions(ctx, conn); err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if _, err := conn.Exec(ctx, commonSettings+"LISTEN "+channel); err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return conn, nil
}

// monitor receives notifications, detects outages and reconnects, until ctx ends.
func (d *DB) monitor(ctx context.Context, conn *pgx.Conn) {
	for {
		err := d.receive(ctx, conn)
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout)
		_ = conn.Close(closing) // it may be broken
		cancel()
		if ctx.Err() != nil {
			return
		}
		since := time.Now()
		d.pg.outage.Store(&outage{since, unavailable(err)})
		d.pg.sockets.closeAll()
		for conn, err = d.pg.subscribe(ctx); err != nil; conn, err = d.pg.subscribe(ctx) {
			d.pg.outage.Store(&outage{since, unavailable(err)})
			if !wait.Sleep(ctx, reconnectInterval) {
				return
			}
		}
		d.pg.outage.Store(nil)
		d.topics.wakeAll() // notifications were lost meanwhile
	}
}

// receive wakes listeners and pings until the connection fails.
func (d *DB) receive(ctx context.Context, conn *pgx.Conn) error {
	for {
		waiting, cancel := context.WithTimeout(ctx, pingInterval)
		for waiting.Err() == nil {
			n, err := conn.WaitForNotification(waiting)
			if n != nil {
				if sender, topic, _ := strings.Cut(n.Payload, " "); sender != d.topics.sender {
					d.topics.wake(topic)
				}
			}
			if err != nil && waiting.Err() == nil {
				cancel()
				return err
			}
		}
		cancel()
		if err := d.pg.ping(ctx, conn); err != nil {
			return err
		}
	}
}

// endStalledWriter ends the sessions that hold one of the locks from $1 to $2, block another
// session, and wait for their client in the middle of a statement.
// idle_in_transaction_session_timeout does not cover that case.
const endStalledWriter = `SELECT pg_terminate_backend(a.pid) FROM pg_stat_activity a
	WHERE a.datname = current_database() AND a.usename = current_user
	AND a.wait_event_type = 'Client' AND a.state_change < clock_timestamp() - make_interval(secs => $3)
	AND a.pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND classid = 0 AND objid BETWEEN $1 AND $2 AND granted)
	AND a.pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM pg_locks WHERE NOT granted)`

// turnedReadOnly also reads the settings of the role and the database, because open sessions ignore
// a change of those, and would continue to write to a primary that was fenced off with them.
const turnedReadOnly = `SELECT current_setting('transaction_read_only')::boolean OR CASE WHEN (
		SELECT split_part(c, '=', 2)::boolean FROM pg_db_role_setting, unnest(setconfig) c
		WHERE starts_with(c, 'default_transaction_read_only=')
		AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
		AND setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = session_user))
		ORDER BY setrole DESC, setdatabase DESC LIMIT 1
	) THEN (SELECT source <> 'client' FROM pg_settings WHERE name = 'default_transaction_read_only') ELSE false END`

// ping fails unless the database answers and is writable. The monitor then looks for the primary.
func (p *postgres) ping(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if p.writing.Load() > 0 {
		first, last := uint32(mainLock.key()), uint32(commitLock.key())
		_, _ = conn.Exec(ctx, endStalledWriter, first, last, idleTimeout.Seconds()) // the ping finds a broken connection
	}
	readOnly, err := queryText(ctx, conn.PgConn(), turnedReadOnly)
	if err == nil && readOnly == "t" {
		return errors.New("it has become read-only")
	}
	return err
}

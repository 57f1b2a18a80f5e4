package store

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"volant/controller/server/model"
)

// LocalServer is the ID of the only server of an SQLite database.
const LocalServer = "local"

// Servers returns all servers, by name.
func (r Reader) Servers(ctx context.Context) ([]model.Server, error) {
	const running = " FROM requests WHERE state IN ('asked', 'waiting', 'running') AND state = 'running' AND server = servers.id)"
	return selectAll(ctx, r, func(rows *sql.Rows, s *model.Server) error {
		var now time.Time
		err := rows.Scan(&s.ID, &s.Name, &s.Place, &s.Release, &s.KeyID, &s.Slots, unixMillis{&s.Started}, unixMillis{&s.Seen},
			&s.Lease, &s.Expired, &s.Draining, &s.Evicted, unixMillis{&now}, &s.Runs, &s.Hosts)
		if r.db.pg == nil { // it sends no heartbeats
			s.Seen = now
		}
		s.Silence = now.Sub(s.Seen)
		s.State = s.CurrentState()
		return err
	}, `SELECT id, name, location, release, key_id, slots, started, seen, lease, expired, draining, shut_out, `+r.db.nowSQL()+`,
		(SELECT count(*)`+running+`, (SELECT CAST(coalesce(sum(hosts), 0) AS BIGINT)`+running+` FROM servers ORDER BY name, id`)
}

// RegisterServer writes a server's row and returns its lease, or 0 if it was evicted. It keeps
// s.Lease if that is still valid. A new lease number is the time, so that it is higher than all
// earlier ones even after the database was restored from a backup. Beside another release, it
// returns ErrOtherRelease or ErrNewerSchema.
func (tx *Tx) RegisterServer(ctx context.Context, s model.Server) (lease int64, err error) {
	// An import from the other engine may have brought servers along.
	if err := tx.execute(ctx, "DELETE FROM servers WHERE (id = $1) = $2", LocalServer, tx.db.pg != nil); err != nil {
		return 0, err
	}
	if tx.db.pg != nil {
		if err := tx.refuseOtherRelease(ctx, s); err != nil {
			return 0, err
		}
	}
	now := tx.db.nowSQL()
	err = tx.q.QueryRowContext(ctx, `INSERT INTO servers (id, name, location, release, key_id, slots, started, seen, lease)
		VALUES ($1, $2, $3, $4, $5, $6, `+now+`, `+now+`, `+now+`)
		ON CONFLICT (id) DO UPDATE SET name = excluded.name, location = excluded.location, release = excluded.release, key_id = excluded.key_id,
			slots = excluded.slots, started = excluded.started, seen = excluded.seen,
			lease = CASE WHEN servers.lease = $7 AND servers.expired < servers.lease THEN servers.lease
				WHEN excluded.lease > servers.lease THEN excluded.lease ELSE servers.lease + 1 END
		WHERE NOT servers.shut_out RETURNING lease`, s.ID, s.Name, s.Place, s.Release, s.KeyID, s.Slots, s.Lease).Scan(&lease)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	return lease, err
}

// RenewServerLease records a heartbeat on PostgreSQL, and reports whether the server still holds
// the lease. It does not wait for other writers.
//
// A server that was frozen or cut off looks as if it had stopped, so another release may have
// migrated or joined meanwhile. It has then lost its lease.
func (d *DB) RenewServerLease(ctx context.Context, s model.Server) (bool, error) {
	return d.updateLease(ctx, "UPDATE servers SET seen = "+postgresNow+` WHERE id = $1 AND lease = $3 AND location = $4 AND expired < lease
		AND NOT EXISTS (SELECT 1 FROM goose_db_version WHERE version_id > $5)
		AND NOT EXISTS (SELECT 1 FROM servers o WHERE `+hasOtherRelease+" AND "+mayBeRunning+")",
		s.ID, s.Release, s.Lease, s.Place, d.version)
}

// ExpireServerLease expires a lease unless a heartbeat came after s was read, and reports
// whether it did. It does not wait for other writers.
func (d *DB) ExpireServerLease(ctx context.Context, s model.Server) (bool, error) {
	return d.updateLease(ctx, "UPDATE servers SET expired = lease WHERE id = $1 AND seen = $2 AND expired < lease", s.ID, s.Seen.UnixMilli())
}

// updateLease runs a statement on a connection that nothing else uses. Uploads that wait for the
// rows of their records could otherwise take all connections, and the server would lose its runs.
func (d *DB) updateLease(ctx context.Context, statement string, args ...any) (changed bool, err error) {
	err = d.transact(ctx, d.pg.leases, func(tx *Tx) (err error) {
		changed, err = tx.modifies(ctx, statement, args...)
		return err
	})
	return changed, err
}

// SetServerDraining sets whether a server refrains from starting runs.
func (tx *Tx) SetServerDraining(ctx context.Context, id string, draining bool) error {
	return tx.execute(ctx, "UPDATE servers SET draining = $1 WHERE id = $2", draining, id)
}

// SetServerSlots sets how many runs a server has at a time.
func (tx *Tx) SetServerSlots(ctx context.Context, id string, slots int) error {
	return tx.execute(ctx, "UPDATE servers SET slots = $1 WHERE id = $2", slots, id)
}

// EvictServer ends a server's lease permanently.
func (tx *Tx) EvictServer(ctx context.Context, id string) error {
	return tx.execute(ctx, "UPDATE servers SET shut_out = TRUE, expired = lease WHERE id = $1", id)
}

// DeleteServersDownFor deletes servers that have been down for that long, unless they were evicted.
func (tx *Tx) DeleteServersDownFor(ctx context.Context, d time.Duration) error {
	return tx.execute(ctx, "DELETE FROM servers WHERE expired >= lease AND NOT shut_out AND seen < "+tx.db.nowSQL()+" - $1", d.Milliseconds())
}

// ClientAddress returns the address from which PostgreSQL sees this server connect, or "" for a
// Unix socket.
func (r Reader) ClientAddress(ctx context.Context) (string, error) {
	return selectValue[string](ctx, r, "SELECT coalesce(host(inet_client_addr()), '')")
}

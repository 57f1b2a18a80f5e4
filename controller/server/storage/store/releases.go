package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"volant/controller/server/model"
	"volant/internal/wait"
)

// All servers of a database have one release, because releases enforce different rules. On
// PostgreSQL, heartbeats show which servers are running, and migrationLock keeps a server from
// registering between a check and the migration or registration that depends on it. On SQLite, the
// lock of the data directory does both.

// Errors that keep a server from using a database.
var (
	ErrOtherRelease = errors.New("all servers of a database must have the same release; stop all servers, then start the new ones")
	ErrNewerSchema  = errors.New("the database belongs to a newer release")
)

// OtherReleaseError returns the ErrOtherRelease that names a running server.
func OtherReleaseError(s model.Server) error {
	return fmt.Errorf("the server %s is running Volant %s, and %w", s.Name, s.Release, ErrOtherRelease)
}

func newerSchemaError(have, supported int64) error {
	return fmt.Errorf("%w: its schema has version %d, but this release supports %d; install the newer release, or restore a backup from before the upgrade",
		ErrNewerSchema, have, supported)
}

const (
	// firstServersVersion is the migration that creates the table servers.
	firstServersVersion = 17
	// heartbeatPoll is how often awaitStopped reads the heartbeats.
	heartbeatPoll = model.HeartbeatInterval / 10
)

// mayBeRunning is the condition that the server o has a lease and a recent heartbeat. One far in
// the future comes from another clock, as after an import. Like selectHeartbeats, the condition
// must work on every schema since firstServersVersion, because it precedes the migrations.
var mayBeRunning = fmt.Sprintf("o.expired < o.lease AND abs(%s - o.seen) < %d", postgresNow, model.LeaseTimeout.Milliseconds())

// selectHeartbeats returns the servers o that may be running and meet a condition.
func selectHeartbeats(ctx context.Context, q queryer, condition string, args ...any) (servers []model.Server, _ error) {
	err := eachRow(ctx, q, func(rows *sql.Rows) error {
		var s model.Server
		err := rows.Scan(&s.ID, &s.Name, &s.Release, unixMillis{&s.Seen})
		servers = append(servers, s)
		return err
	}, "SELECT id, name, release, seen FROM servers o WHERE "+mayBeRunning+" AND "+condition+" ORDER BY name", args...)
	if err != nil {
		return nil, fmt.Errorf("reading the heartbeats of servers: %w", err)
	}
	return servers, nil
}

// awaitStopped returns nil as soon as no server that meets a condition may be running, and
// ErrOtherRelease as soon as one of them sends a heartbeat. A server leaves no other sign of a stop
// or a crash than its silence, so this can take as long as model.LeaseTimeout.
func awaitStopped(ctx context.Context, q queryer, condition string, args ...any) error {
	lastSeen := map[string]time.Time{}
	for {
		servers, err := selectHeartbeats(ctx, q, condition, args...)
		if len(servers) == 0 {
			return err
		}

		for _, s := range servers {
			if seen, known := lastSeen[s.ID]; known && !seen.Equal(s.Seen) {
				return OtherReleaseError(s)
			}
			lastSeen[s.ID] = s.Seen
		}
		if !wait.Sleep(ctx, heartbeatPoll) {
			return fmt.Errorf("waiting for the server %s to stop: %w", servers[0].Name, ctx.Err())
		}
	}
}

// hasOtherRelease takes the ID and the release of this server.
const hasOtherRelease = "o.id <> $1 AND o.release <> $2"

// AwaitOtherReleases waits until the servers on PostgreSQL that have another release than self are
// known to have stopped. It returns ErrOtherRelease if one is running.
func (d *DB) AwaitOtherReleases(ctx context.Context, self model.Server) error {
	return awaitStopped(ctx, d.read, hasOtherRelease, self.ID, self.Release)
}

// refuseOtherRelease fails if the schema, or a server that may be running, has another release
// than self. The answer holds until the transaction ends.
func (tx *Tx) refuseOtherRelease(ctx context.Context, self model.Server) error {
	if err := tx.execute(ctx, "SELECT pg_advisory_xact_lock($1)", migrationLock); err != nil {
		return err
	}

	have, err := versionOf(ctx, tx.sql)
	if err != nil {
		return fmt.Errorf("reading the version of the schema: %w", err)
	}
	if have > tx.db.version {
		return newerSchemaError(have, tx.db.version)
	}

	others, err := selectHeartbeats(ctx, tx.sql, hasOtherRelease, self.ID, self.Release)
	if len(others) > 0 {
		return OtherReleaseError(others[0])
	}
	return err
}

// Outdated reports whether Open would migrate an existing SQLite file, and returns the server that
// has used it last. It reports false for a file that cannot be read, whose fault Open explains.
func Outdated(ctx context.Context, path string) (last model.Server, outdated bool) {
	db, err := openFile(path, "?mode=rw&"+readerOptions)
	if err != nil {
		return last, false
	}
	defer db.Close() //nolint:errcheck // only read

	m, err := sqliteMigrator(db)
	if err != nil {
		return last, false
	}
	have, err := versionOf(ctx, db)
	if err != nil || have >= m.latest() {
		return last, false
	}

	// A server that started on a full disk has no row.
	last = model.Server{Name: LocalServer, Release: "of an older release"}
	_ = db.QueryRowContext(ctx, "SELECT name, release FROM servers WHERE id = $1", LocalServer).Scan(&last.Name, &last.Release)
	return last, true
}

package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// SessionCredential returns the session with a digest, even an expired one, or nil.
func (r Reader) SessionCredential(ctx context.Context, digest string) (*model.Credential, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, c *model.Credential) error {
		return scanUser(rows, &c.User, unixMillis{&c.Expires}, unixMillis{&c.Used}, &c.Address)
	}, `SELECT `+userColumns+`, s.expires, s.used, s.address
		FROM sessions s JOIN people p ON p.id = s.person WHERE s.digest = $1 AND p.removed = 0`, digest)
}

// Sessions returns a user's sessions that have neither expired nor been idle for that long, the
// most recently used first.
func (r Reader) Sessions(ctx context.Context, user int64, idle time.Duration) ([]model.Session, error) {
	now := time.Now()
	return selectAll(ctx, r, func(rows *sql.Rows, s *model.Session) error {
		return rows.Scan(&s.ID, &s.Digest, unixMillis{&s.Started}, unixMillis{&s.Used}, unixMillis{&s.Expires}, &s.Address, &s.Browser)
	}, "SELECT id, digest, begun, used, expires, address, browser FROM sessions WHERE person = $1 AND expires > $2 AND used > $3 ORDER BY used DESC LIMIT 200",
		user, now.UnixMilli(), now.Add(-idle).UnixMilli())
}

// AddSession stores a session, unless it is already stored.
func (tx *Tx) AddSession(ctx context.Context, user int64, s model.Session) error {
	return tx.execute(ctx, "INSERT INTO sessions (digest, person, begun, expires, used, address, browser, id) VALUES ($1, $2, $3, $4, $3, $5, $6, $7) ON CONFLICT DO NOTHING",
		s.Digest, user, s.Started.UnixMilli(), s.Expires.UnixMilli(), s.Address, s.Browser, sessionID(s.Digest))
}

// TouchSession records the last use of a session.
func (tx *Tx) TouchSession(ctx context.Context, digest string, used time.Time, address string) error {
	return tx.execute(ctx, "UPDATE sessions SET used = $1, address = $2 WHERE digest = $3", used.UnixMilli(), address, digest)
}

// DeleteSession deletes the session with a digest.
func (tx *Tx) DeleteSession(ctx context.Context, digest string) error {
	return tx.execute(ctx, "DELETE FROM sessions WHERE digest = $1", digest)
}

// DeleteUserSession deletes one of a user's sessions, and reports whether it existed.
func (tx *Tx) DeleteUserSession(ctx context.Context, user, id int64) (bool, error) {
	return tx.modifies(ctx, "DELETE FROM sessions WHERE person = $1 AND id = $2", user, id)
}

// DeleteUserSessions deletes a user's sessions, except the one with a digest.
func (tx *Tx) DeleteUserSessions(ctx context.Context, user int64, except string) error {
	return tx.execute(ctx, "DELETE FROM sessions WHERE person = $1 AND digest <> $2", user, except)
}

// DeleteExpiredSessions deletes the sessions that have expired or been idle for that long.
func (tx *Tx) DeleteExpiredSessions(ctx context.Context, idle time.Duration) error {
	now := time.Now()
	return tx.execute(ctx, "DELETE FROM sessions WHERE expires < $1 OR used < $2", now.UnixMilli(), now.Add(-idle).UnixMilli())
}

package auth

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// This file has what differs when several servers share the database.

// topic is that of notifications about logins that were taken away.
const topic = "logins"

// revoked drops cached logins here and on the other servers. They look every login up anyway,
// but fall back on their caches when the database is gone.
func (a *Access) revoked(gone func(digest string, l *login) bool) {
	a.known.forget(gone)
	a.db.NotifyOthers(topic)
}

// takeAttempt is limiter.take over all servers.
func (a *Access) takeAttempt(ctx context.Context, keys map[string]allowance) (wait time.Duration, err error) {
	if !a.db.Shared() {
		return a.attempts.take(keys), nil
	}
	if wait, err := a.attemptWait(ctx, a.db.Read(), keys); wait > 0 || err != nil { // a flood does not hold up other writers
		return wait, err
	}
	now := a.db.NowSQL()
	err = a.db.Write(ctx, func(tx *sql.Tx) (err error) {
		if wait, err = a.attemptWait(ctx, tx, keys); wait > 0 || err != nil {
			return err
		}
		err = execute(ctx, tx, "DELETE FROM login_attempts WHERE refilled < (SELECT "+now+")")
		for key, allowed := range keys {
			err = errors.Join(err, execute(ctx, tx, "INSERT INTO login_attempts (name, refilled) VALUES ($1, "+now+` + $2)
				ON CONFLICT (name) DO UPDATE SET refilled = login_attempts.refilled + $2`, key, allowed.every.Milliseconds()))
		}
		return err
	})
	return wait, err
}

// attemptWait is how long it takes until every key has an attempt.
func (a *Access) attemptWait(ctx context.Context, q queryer, keys map[string]allowance) (wait time.Duration, err error) {
	for key, allowed := range keys {
		var ms int64
		err := q.QueryRowContext(ctx, "SELECT refilled - "+a.db.NowSQL()+" FROM login_attempts WHERE name = $1", key).Scan(&ms)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return 0, fmt.Errorf("reading the database: %w", err)
		}
		wait = max(wait, time.Duration(ms)*time.Millisecond-time.Duration(allowed.burst-1)*allowed.every)
	}
	return wait, nil
}

// giveAttempt is limiter.give over all servers.
func (a *Access) giveAttempt(ctx context.Context, keys map[string]allowance) {
	if !a.db.Shared() {
		a.attempts.give(keys)
		return
	}
	_ = a.db.Write(ctx, func(tx *sql.Tx) (err error) { // else the attempt comes back with time
		for key, allowed := range keys {
			err = errors.Join(err, execute(ctx, tx, "UPDATE login_attempts SET refilled = refilled - $1 WHERE name = $2", allowed.every.Milliseconds(), key))
		}
		return err
	})
}

package auth

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/storage/store"
)

// This file has what differs when several servers share the database.

// topic is notified when logins are revoked.
const topic = "logins"

// revoked drops cached logins on this and the other servers. They look up every login anyway, but fall back on
// their caches when the database is unavailable.
func (a *Access) revoked(gone func(digest string, l *login) bool) {
	a.known.forget(gone)
	a.DB.NotifyOthers(topic)
}

// takeAttempt is limiter.take over all servers.
func (a *Access) takeAttempt(ctx context.Context, keys map[string]allowance) (wait time.Duration, err error) {
	if !a.DB.Shared() {
		return a.attempts.take(keys), nil
	}
	if wait, err := attemptWait(ctx, a.DB.Reader, keys); wait > 0 || err != nil { // a flood does not hold up other writers
		return wait, err
	}
	err = a.DB.Update(ctx, func(tx *store.Tx) (err error) {
		if wait, err = attemptWait(ctx, tx.Reader, keys); wait > 0 || err != nil {
			return err
		}
		for key, allowed := range keys {
			err = errors.Join(err, tx.DelayLoginAttemptsRefill(ctx, key, allowed.every))
		}
		return err
	})
	return wait, err
}

// attemptWait is how long it takes until every key has an attempt.
func attemptWait(ctx context.Context, r store.Reader, keys map[string]allowance) (wait time.Duration, err error) {
	for key, allowed := range keys {
		refill, err := r.LoginAttemptsRefillIn(ctx, key)
		if err != nil {
			return 0, err
		}
		wait = max(wait, refill-time.Duration(allowed.burst-1)*allowed.every)
	}
	return wait, nil
}

// giveAttempt is limiter.give over all servers.
func (a *Access) giveAttempt(ctx context.Context, keys map[string]allowance) {
	if !a.DB.Shared() {
		a.attempts.give(keys)
		return
	}
	_ = a.DB.Update(ctx, func(tx *store.Tx) (err error) { // otherwise the allowance refills over time
		for key, allowed := range keys {
			err = errors.Join(err, tx.DelayLoginAttemptsRefill(ctx, key, -allowed.every))
		}
		return err
	})
}

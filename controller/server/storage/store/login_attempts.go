package store

import (
	"context"
	"time"
)

// LoginAttemptsRefillIn returns how long it takes until a key has all its attempts again.
func (r Reader) LoginAttemptsRefillIn(ctx context.Context, key string) (time.Duration, error) {
	ms, err := selectValue[int64](ctx, r, "SELECT refilled - "+r.db.nowSQL()+" FROM login_attempts WHERE name = $1", key)
	return time.Duration(ms) * time.Millisecond, err
}

// DelayLoginAttemptsRefill postpones the refill of a key, or advances it for a negative delay.
func (tx *Tx) DelayLoginAttemptsRefill(ctx context.Context, key string, delay time.Duration) error {
	now := tx.db.nowSQL()
	if err := tx.execute(ctx, "DELETE FROM login_attempts WHERE refilled < (SELECT "+now+")"); err != nil {
		return err
	}
	return tx.execute(ctx, "INSERT INTO login_attempts (name, refilled) VALUES ($1, "+now+` + $2)
		ON CONFLICT (name) DO UPDATE SET refilled = login_attempts.refilled + $2`, key, delay.Milliseconds())
}

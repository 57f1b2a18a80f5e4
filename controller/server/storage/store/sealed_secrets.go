package store

import (
	"bytes"
	"context"
	"errors"
)

// SealedSecrets returns the encrypted secrets, or nil.
func (r Reader) SealedSecrets(ctx context.Context) ([]byte, error) {
	return selectValue[[]byte](ctx, r, "SELECT body FROM sealed_secrets")
}

// ReplaceSealedSecrets replaces the encrypted secrets if they still equal before. A nil body
// deletes them.
func (d *DB) ReplaceSealedSecrets(ctx context.Context, before, body []byte) error {
	return d.Update(ctx, func(tx *Tx) error {
		switch current, err := tx.SealedSecrets(ctx); {
		case err != nil:
			return err
		case !bytes.Equal(current, before):
			return errors.New("they were changed concurrently on another server; try again")
		case body == nil:
			return tx.execute(ctx, "DELETE FROM sealed_secrets")
		}
		return tx.execute(ctx, "INSERT INTO sealed_secrets (id, body) VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET body = excluded.body", body)
	})
}

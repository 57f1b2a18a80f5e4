package store

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// Content returns what SaveContent stored under a key, or nil.
func (r Reader) Content(ctx context.Context, key string) (values map[string]string, err error) {
	body, err := selectValue[string](ctx, r, "SELECT body FROM contents WHERE digest = $1", key)
	if err != nil || body == "" {
		return nil, err
	}
	if err := json.Unmarshal([]byte(body), &values); err != nil {
		return nil, fmt.Errorf("reading the digests of a run: %w", err)
	}
	return values, nil
}

// SaveContent stores digests once for all runs that have the same, and returns their key. The
// key of none is "".
func (tx *Tx) SaveContent(ctx context.Context, values map[string]string) (string, error) {
	if len(values) == 0 {
		return "", nil
	}
	body, err := json.Marshal(values)
	if err != nil {
		return "", fmt.Errorf("writing the digests of a run: %w", err)
	}
	key := Digest(string(body))
	return key, tx.execute(ctx, "INSERT INTO contents (digest, body) VALUES ($1, $2) ON CONFLICT DO NOTHING", key, string(body))
}

// DeleteContentsBefore removes the contents that only older runs use.
func (tx *Tx) DeleteContentsBefore(ctx context.Context, t time.Time) error {
	return tx.execute(ctx, `DELETE FROM contents WHERE digest NOT IN (SELECT files FROM runs WHERE begun >= $1
		UNION SELECT host_variables FROM runs WHERE begun >= $1 UNION SELECT inputs FROM runs WHERE begun >= $1)`, t.UnixMilli())
}

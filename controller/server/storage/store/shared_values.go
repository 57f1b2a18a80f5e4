package store

import (
	"context"
	"database/sql"
)

// SharedValue is an encrypted value that one server shares with those that have the same key.
type SharedValue struct {
	Name, Sealed string
	Version      int64 // grows with each change within a kind
}

// SharedValues returns the values of a kind that changed after a version, oldest first.
func (r Reader) SharedValues(ctx context.Context, keyID, kind string, after int64) ([]SharedValue, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, v *SharedValue) error { return rows.Scan(&v.Name, &v.Sealed, &v.Version) },
		"SELECT name, sealed, version FROM shared_values WHERE key_id = $1 AND kind = $2 AND version > $3 ORDER BY version", keyID, kind, after)
}

// HasSharedValues reports whether there is a value of a kind, under any key.
func (r Reader) HasSharedValues(ctx context.Context, kind string) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM shared_values WHERE kind = $1)", kind)
}

// PutSharedValue writes a value with the next version of its kind.
func (tx *Tx) PutSharedValue(ctx context.Context, keyID, kind, name, sealed string) error {
	return tx.execute(ctx, `INSERT INTO shared_values (key_id, kind, name, sealed, version)
		VALUES ($1, $2, $3, $4, (SELECT coalesce(max(version), 0) + 1 FROM shared_values WHERE key_id = $1 AND kind = $2))
		ON CONFLICT (key_id, kind, name) DO UPDATE SET sealed = excluded.sealed, version = excluded.version`, keyID, kind, name, sealed)
}

// DeleteOrphanedSharedValues deletes the values whose key no server has, and those of the kind
// byServer whose name is no server's ID.
func (tx *Tx) DeleteOrphanedSharedValues(ctx context.Context, byServer string) error {
	return tx.execute(ctx, "DELETE FROM shared_values WHERE key_id NOT IN (SELECT key_id FROM servers) OR kind = $1 AND name NOT IN (SELECT id FROM servers)", byServer)
}

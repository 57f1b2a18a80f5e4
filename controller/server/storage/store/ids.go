package store

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// Pages, links and scripts name rows by their IDs, so no such ID is given twice. Otherwise Revoke
// on an old page would delete a newer token. The engines do not ensure that: SQLite reuses the ID
// of the last row once it is deleted, and a transfer or a restore resets a PostgreSQL sequence.

// nextID returns an ID that no row of a table has had. It locks a row until the transaction ends,
// so it is not for UpdateUnlocked.
//
// A restored database does not know the IDs that were given after its backup. They therefore
// continue from the time of the restore in milliseconds, which the earlier ones have not reached.
func (tx *Tx) nextID(ctx context.Context, table string) (int64, error) {
	engine := "0"
	if tx.db.pg != nil { // the sequence knows the rows that were deleted before last_ids existed
		engine = fmt.Sprintf("nextval(pg_get_serial_sequence('%s', 'id')) - 1", table)
	}
	id, err := selectValue[int64](ctx, tx.Reader, fmt.Sprintf(`INSERT INTO last_ids (name, id)
		VALUES ('%[1]s', (SELECT max(id) + 1 FROM (
			SELECT id FROM last_ids WHERE name = '%[1]s' UNION ALL SELECT max(id) FROM %[1]s
			UNION ALL SELECT at FROM restores UNION ALL SELECT %[2]s) known))
		ON CONFLICT (name) DO UPDATE SET id = excluded.id RETURNING id`, table, engine))
	if err != nil {
		return 0, fmt.Errorf("choosing an ID in the table %s: %w", table, err)
	}
	return id, nil
}

// sessionID derives the ID of a session from its random digest, because a login must not wait for
// the lock of nextID. It has 52 bits, which every reader of JSON keeps exactly.
func sessionID(digest string) int64 {
	sum := sha256.Sum256([]byte(digest))
	return int64(binary.BigEndian.Uint64(sum[:])>>12) + 1
}

// SkipLostAuditIDs gives the latest entry of the audit log the time of the restore as its ID, as
// nextID would. The engines number the following ones, since entries are added without a lock.
func (tx *Tx) SkipLostAuditIDs(ctx context.Context) error {
	err := tx.execute(ctx, `UPDATE audit SET id = (SELECT at FROM restores)
		WHERE id = (SELECT max(id) FROM audit) AND id < (SELECT at FROM restores)`)
	if err != nil || tx.db.pg == nil {
		return err
	}
	_, err = selectValue[int64](ctx, tx.Reader, "SELECT setval(pg_get_serial_sequence('audit', 'id'), max(id)) FROM audit")
	return err
}

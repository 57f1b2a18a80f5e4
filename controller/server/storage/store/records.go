package store

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"
)

// RecordState is the state of a stored record.
type RecordState string

// The states of a stored record.
const (
	RecordAbsent    RecordState = ""
	RecordOpen      RecordState = "open"      // its run is in progress
	RecordClosed    RecordState = "closed"    // everything that the run wrote is stored
	RecordAbandoned RecordState = "abandoned" // its lease expired; the rest may still arrive
	RecordRemoved   RecordState = "removed"   // the row tells servers to remove their files
)

// Record is a row of the table records, which PostgreSQL and exports use in place of files.
type Record struct {
	ID, Digest           string
	State                RecordState
	From, Started        string // see record.Origin
	Size, Modified       int64
	Stripped             bool
	Generation, Revision int64
}

// Exists reports whether the row stands for a record that can be read.
func (r *Record) Exists() bool { return r.State != RecordAbsent && r.State != RecordRemoved }

const recordColumns = "id, state, digest, origin, started, size, modified, stripped, generation, revision"

func scanRecord(rows *sql.Rows, r *Record) error {
	return rows.Scan(&r.ID, &r.State, &r.Digest, &r.From, &r.Started, &r.Size, &r.Modified, &r.Stripped, &r.Generation, &r.Revision)
}

// Record returns a row. Its state is RecordAbsent if there is none.
func (r Reader) Record(ctx context.Context, id string) (Record, error) {
	found, err := selectOne(ctx, r, scanRecord, "SELECT "+recordColumns+" FROM records WHERE id = $1", id)
	if found == nil {
		return Record{ID: id}, err
	}
	return *found, nil
}

// Records returns all rows.
func (r Reader) Records(ctx context.Context) ([]Record, error) {
	return selectAll(ctx, r, scanRecord, "SELECT "+recordColumns+" FROM records")
}

// OpenRecords returns the records of runs in progress.
func (r Reader) OpenRecords(ctx context.Context) ([]Record, error) {
	return selectAll(ctx, r, scanRecord, "SELECT "+recordColumns+" FROM records WHERE state = 'open'")
}

// RecordWork says whether servers have anything to do for the stored records.
type RecordWork struct {
	Now  time.Time // by the database's clock
	Open bool      // a run is in progress
	Due  bool      // ClaimRecordToIndex would find a record
}

// RecordWork returns what servers have to do. It is the only query about records of an idle server.
func (r Reader) RecordWork(ctx context.Context) (w RecordWork, err error) {
	now := r.db.nowSQL()
	err = r.each(ctx, func(rows *sql.Rows) error { return rows.Scan(unixMillis{&w.Now}, &w.Open, &w.Due) },
		"SELECT "+now+", EXISTS (SELECT 1 FROM records WHERE state = 'open'), EXISTS (SELECT 1 FROM records WHERE index_due > 0 AND index_due <= "+now+")")
	return w, err
}

// RemovedRecordIDs returns the records whose files servers must remove.
func (r Reader) RemovedRecordIDs(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT id FROM records WHERE state = 'removed'")
}

// RecordIDs returns the records that are not removed.
func (r Reader) RecordIDs(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT id FROM records WHERE state <> 'removed'")
}

// IndexedRecords returns the modification times of the closed and indexed records, by ID.
func (r Reader) IndexedRecords(ctx context.Context) (map[string]int64, error) {
	return selectMap[string, int64](ctx, r, "SELECT id, modified FROM records WHERE state = 'closed' AND index_due = 0")
}

// RecordsToStrip returns the finished records with results that are older than before, or that
// do not fit into size bytes when the newest come first.
func (r Reader) RecordsToStrip(ctx context.Context, before time.Time, size int64) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], `SELECT id FROM (SELECT id, state, stripped, modified, index_due, sum(size) OVER (ORDER BY id DESC) AS total FROM records) r
		WHERE state IN ('closed', 'abandoned') AND NOT stripped AND index_due = 0 AND (modified < $1 OR total > $2) ORDER BY id`, before.UnixNano(), size)
}

// CountOpenRecords returns how many records a sender is sending.
func (r Reader) CountOpenRecords(ctx context.Context, from string) (int, error) {
	return selectValue[int](ctx, r, "SELECT count(*) FROM records WHERE state = 'open' AND origin = $1", from)
}

// LockRecord returns a row, which it creates if needed, and locks it until tx ends.
func (tx *Tx) LockRecord(ctx context.Context, id string) (Record, error) {
	found, err := selectOne(ctx, tx.Reader, scanRecord, "INSERT INTO records (id) VALUES ($1) ON CONFLICT (id) DO UPDATE SET size = records.size RETURNING "+recordColumns, id)
	if err != nil {
		return Record{}, err
	}
	return *found, nil
}

// SaveRecord writes a locked row and renews its lease. A removed record needs no indexing.
func (tx *Tx) SaveRecord(ctx context.Context, r *Record, lease time.Duration) error {
	return tx.execute(ctx, `UPDATE records SET state = $1, digest = $2, origin = $3, started = $4, size = $5, modified = $6, stripped = $7, generation = $8,
		expires = `+tx.db.nowSQL()+` + $9, index_due = CASE WHEN $10 THEN 0 ELSE index_due END WHERE id = $11`,
		r.State, r.Digest, r.From, r.Started, r.Size, r.Modified, r.Stripped, r.Generation, lease.Milliseconds(), r.State == RecordRemoved, r.ID)
}

// ReviseRecord notes that the index must follow a change. After delay, any server may do that.
func (tx *Tx) ReviseRecord(ctx context.Context, r *Record, delay time.Duration) error {
	r.Revision++
	return tx.execute(ctx, "UPDATE records SET revision = $1, index_due = "+tx.db.nowSQL()+" + $2 WHERE id = $3", r.Revision, delay.Milliseconds(), r.ID)
}

// MarkRecordIndexed is called in the transaction that indexes a record. It returns false if that
// must not be done: another server did it, or the record has another revision.
func (tx *Tx) MarkRecordIndexed(ctx context.Context, id string, revision int64) (bool, error) {
	marked, err := selectAll(ctx, tx.Reader, scanValue[string], `UPDATE records SET index_due = 0 WHERE id = $1 AND revision = $2 AND state <> 'removed'
		AND (index_due > 0 OR state = 'open' OR NOT EXISTS (SELECT 1 FROM runs WHERE id = $1)) RETURNING id`, id, revision)
	return len(marked) > 0, err
}

// MarkExportIndexed marks the records of an export that its index already describes.
func (tx *Tx) MarkExportIndexed(ctx context.Context) error {
	return tx.execute(ctx, `UPDATE records SET index_due = 0 WHERE index_due > 0 AND state = 'closed'
		AND EXISTS (SELECT 1 FROM runs r WHERE r.id = records.id AND r.modified = records.modified AND r.state <> 'running')`)
}

// DeleteUnpackedRecords deletes all records and facts after they were written to files. A single
// server indexes a record again when its time differs from the index, so those that were not
// indexed yet get the time 0.
func (tx *Tx) DeleteUnpackedRecords(ctx context.Context) error {
	return tx.execute(ctx, `UPDATE runs SET modified = 0 WHERE id IN (SELECT id FROM records WHERE state = 'open' OR index_due > 0);
		DELETE FROM records; DELETE FROM record_chunks; DELETE FROM record_facts`)
}

// updateRecords runs a statement that locks its own rows and returns their keys. It does not wait
// for other writers.
func (d *DB) updateRecords(ctx context.Context, statement string, args ...any) (keys []string, err error) {
	err = d.UpdateUnlocked(ctx, func(tx *Tx) error {
		keys, err = queryStrings(ctx, tx.q, statement, args...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("updating the stored records: %w", err)
	}
	return keys, nil
}

// RenewRecords renews the leases of those records that are open, and returns them.
func (d *DB) RenewRecords(ctx context.Context, ids []string, lease time.Duration) ([]string, error) {
	return d.updateRecords(ctx, "UPDATE records SET expires = "+d.nowSQL()+` + $1 WHERE id IN
		(SELECT id FROM records WHERE state = 'open' AND id = ANY(string_to_array($2, '/')) FOR UPDATE SKIP LOCKED) RETURNING id`, lease.Milliseconds(), strings.Join(ids, "/"))
}

// AbandonRecords marks the records whose leases have expired, and returns them.
func (d *DB) AbandonRecords(ctx context.Context, now time.Time) ([]string, error) {
	return d.updateRecords(ctx, `UPDATE records SET state = 'abandoned', revision = revision + 1, index_due = 1 WHERE id IN
		(SELECT id FROM records WHERE state = 'open' AND expires < $1 FOR UPDATE SKIP LOCKED) RETURNING id`, now.UnixMilli())
}

// PostponeRecord delays the next attempt to index a record.
func (d *DB) PostponeRecord(ctx context.Context, id string, delay time.Duration) error {
	_, err := d.updateRecords(ctx, "UPDATE records SET index_due = "+d.nowSQL()+" + $1 WHERE id = $2 AND index_due > 0 RETURNING id", delay.Milliseconds(), id)
	return err
}

// ClaimRecordToIndex reserves the oldest record that no server is about to index. It returns ""
// if there is none.
func (d *DB) ClaimRecordToIndex(ctx context.Context, lease time.Duration) (string, error) {
	now := d.nowSQL()
	ids, err := d.updateRecords(ctx, "UPDATE records SET index_due = "+now+" + $1 WHERE id = (SELECT id FROM records WHERE index_due > 0 AND index_due <= "+now+
		" ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id", lease.Milliseconds())
	if len(ids) == 0 {
		return "", err
	}
	return ids[0], nil
}

// DeleteRecordsBefore deletes the finished records that were last modified before a time.
func (d *DB) DeleteRecordsBefore(ctx context.Context, before time.Time) error {
	return d.deleteInBatches(ctx, `WITH old AS (DELETE FROM records WHERE id IN
		(SELECT id FROM records WHERE state <> 'open' AND modified < $1 LIMIT 1000 FOR UPDATE SKIP LOCKED) RETURNING id),
		chunks AS (DELETE FROM record_chunks WHERE run IN (SELECT id FROM old)) SELECT id FROM old`, before.UnixNano())
}

func (d *DB) deleteInBatches(ctx context.Context, statement string, before int64) error {
	for {
		if deleted, err := d.updateRecords(ctx, statement, before); len(deleted) == 0 {
			return err
		}
	}
}

package store

import (
	"context"
	"database/sql"
	"strings"
	"time"
)

// RecordFacts returns a stored file of facts, or nil.
func (r Reader) RecordFacts(ctx context.Context, name string) ([]byte, error) {
	return selectValue[[]byte](ctx, r, "SELECT body FROM record_facts WHERE name = $1", name)
}

// EachRecordFacts calls do for each stored file of facts.
func (r Reader) EachRecordFacts(ctx context.Context, do func(name string, used time.Time, body []byte) error) error {
	return eachRow(ctx, r.q, func(rows *sql.Rows) error {
		var name string
		var used time.Time
		var body []byte
		if err := rows.Scan(&name, unixMillis{&used}, &body); err != nil {
			return err
		}
		return do(name, used, body)
	}, "SELECT name, used, body FROM record_facts")
}

// AddRecordFacts stores a file of facts unless it is stored already.
func (tx *Tx) AddRecordFacts(ctx context.Context, name string, used time.Time, body []byte) error {
	return tx.execute(ctx, "INSERT INTO record_facts (name, used, body) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", name, used.UnixMilli(), body)
}

// TouchRecordFacts notes, at most once a day, that a record uses these facts. It returns the names
// that are not stored, sorted.
func (d *DB) TouchRecordFacts(ctx context.Context, names []string, now time.Time) (missing []string, err error) {
	return d.updateRecords(ctx, `WITH named AS (SELECT DISTINCT unnest(string_to_array($1, '/')) AS name),
		touched AS (UPDATE record_facts SET used = $2 WHERE name IN
			(SELECT name FROM record_facts WHERE name IN (SELECT name FROM named) AND used < $3 FOR UPDATE SKIP LOCKED))
		SELECT name FROM named WHERE NOT EXISTS (SELECT 1 FROM record_facts f WHERE f.name = named.name) ORDER BY name`,
		strings.Join(names, "/"), now.UnixMilli(), now.Add(-24*time.Hour).UnixMilli())
}

// DeleteRecordFactsBefore deletes the facts that no record has used since a time.
func (d *DB) DeleteRecordFactsBefore(ctx context.Context, before time.Time) error {
	return d.deleteInBatches(ctx, `DELETE FROM record_facts WHERE name IN
		(SELECT name FROM record_facts WHERE used < $1 LIMIT 1000 FOR UPDATE SKIP LOCKED) RETURNING name`, before.UnixMilli())
}

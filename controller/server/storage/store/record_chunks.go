package store

import (
	"context"
	"database/sql"
	"slices"
)

// chunkSize bounds the bytes in one row.
const chunkSize = 1 << 20

// EachRecordChunk calls do, in order, for the chunks of rec's generation that start in [from, to).
// body is valid only during the call.
func (r Reader) EachRecordChunk(ctx context.Context, rec *Record, from, to int64, do func(start int64, body []byte) error) error {
	return eachRow(ctx, r.q, func(rows *sql.Rows) error {
		var start int64
		var body sql.RawBytes
		if err := rows.Scan(&start, &body); err != nil {
			return err
		}
		return do(start, body)
	}, `SELECT c.start, c.body FROM record_chunks c JOIN records r ON r.id = c.run
		WHERE c.run = $1 AND r.generation = $2 AND c.start >= $3 AND c.start < $4 ORDER BY c.start`, rec.ID, rec.Generation, from, to)
}

// AppendRecord adds bytes to a locked record and updates r.Size. The caller saves r.
func (tx *Tx) AppendRecord(ctx context.Context, r *Record, b []byte) error {
	for chunk := range slices.Chunk(b, chunkSize) {
		if err := tx.execute(ctx, "INSERT INTO record_chunks (run, start, body) VALUES ($1, $2, $3)", r.ID, r.Size, chunk); err != nil {
			return err
		}
		r.Size += int64(len(chunk))
	}
	return nil
}

// TruncateRecord deletes the bytes of a locked record and starts a new generation. The caller
// saves r.
func (tx *Tx) TruncateRecord(ctx context.Context, r *Record) error {
	r.Size = 0
	r.Generation++
	return tx.execute(ctx, "DELETE FROM record_chunks WHERE run = $1", r.ID)
}
